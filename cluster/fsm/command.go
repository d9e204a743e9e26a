package fsm

import (
	"cmp"
	"slices"
	"time"
)

// Command is one act that changes the State. The set is closed; kinds lists it.
//
// How commands evolve: a kind never changes what it means, and its existing fields never change. A new
// meaning is a new kind that kindsSince lists, or a new field with a since tag. The leader proposes a command
// of that kind, or with that field set, only once every member knows it.
// apply must do the same on every node for all time: it uses nothing but the State and the Meta, and no
// clock, randomness, file, map order, or library whose verdict may differ between versions.
type Command interface {
	// Kind is the name of the command in the log.
	Kind() string
	// rules declares who may send the command, what it concerns and what it can do.
	rules() rules
	// validate checks the shape, without any State, before the command is proposed.
	validate() error
	// apply makes the change in s, a shallow copy that it may change but whose maps and slices it must
	// not. After an error, the copy is thrown away. The command stays as it is: authorization applies it, too.
	apply(s *State, m Meta) error
	// describe names the object that the audit trail mentions, with a detail where one helps.
	describe() (object, detail string)
}

// Meta says who proposed a command, and when. The leader makes it: Time is the leader's clock and Node
// is the node that the forwarding TLS connection proved, so no other node can write history.
type Meta struct {
	Time  time.Time `json:"time"`
	Node  string    `json:"node"`
	Actor Actor     `json:"actor"`

	Request string `json:"request,omitempty"` // its id; see Request
	Loss    string `json:"loss,omitempty"`    // ID of the loss that the actor accepts; see loss.go
	Voter   string `json:"voter,omitempty"`   // a node whose vote is needed, so the command must not remove it; see members_remove.go

	unscoped bool // entriesLackScope applied before the command, which may end that
}

// kind is what the package knows about one kind of command.
type kind struct {
	make  func() Command
	may   Permission // what its actor needs; for acts, the command itself says more
	quiet bool       // apply writes the audit entries of success itself, if any
}

// kinds is the table of all commands. Retired names are never reused; none is retired so far.
var kinds = map[string]kind{
	"cluster.force":       {func() Command { return new(ForceRule) }, MayManageNodes, false},
	"cluster.create":      {func() Command { return new(CreateCluster) }, MayCreateCluster, false},
	"invite.add":          {func() Command { return new(AddInvite) }, MayManageNodes, false},
	"invite.remove":       {func() Command { return new(RemoveInvite) }, MayManageNodes, false},
	"node.admit":          {func() Command { return new(AdmitNode) }, MayAdmit, false},
	"node.set":            {func() Command { return new(SetNode) }, MayReport, true},
	"node.identity":       {func() Command { return new(ReplaceIdentity) }, MayManageNodes, false},
	"node.retire":         {func() Command { return new(RetireIdentity) }, MayReport, true},
	"owner.replace":       {func() Command { return new(ReplaceOwner) }, MayManageNodes, false},
	"owner.certified":     {func() Command { return new(CertifyUnder) }, MayReport, true},
	"node.connect":        {func() Command { return new(ConnectNode) }, MayReport, true},
	"node.vote":           {func() Command { return new(SetVote) }, MayManageNodes, false},
	"node.remove":         {func() Command { return new(RemoveNode) }, MayManageNodes, false},
	"stolen.settle":       {func() Command { return new(SettleStolen) }, MayManageNodes, false},
	"lease.take":          {func() Command { return new(TakeLease) }, MayManageNodes, false},
	"lease.take-over":     {func() Command { return new(TakeOverLease) }, MayManageNodes, false},
	"lease.extend":        {func() Command { return new(ExtendLease) }, MayManageNodes, false},
	"lease.release":       {func() Command { return new(ReleaseLease) }, MayManageNodes, false},
	"settings.set":        {func() Command { return new(SetSettings) }, MayManageNodes, false},
	"trust.set":           {func() Command { return new(SetTrust) }, MayManageTrust, false},
	"seat.put":            {func() Command { return new(PutSeat) }, MayTellSeat, false},
	"seat.report":         {func() Command { return new(ReportSeat) }, MayReport, true},
	seatRemove:            {func() Command { return new(RemoveSeat) }, MayManageSlots, false},
	seatAdmit:             {func() Command { return new(AdmitSeat) }, MayManageCodes, false},
	seatLevel:             {func() Command { return new(SetLevel) }, MayManageCodes, false},
	slotPartition:         {func() Command { return new(SetPartition) }, MayManageCodes, false},
	slotWrappingKey:       {func() Command { return new(SetWrappingKey) }, MayManageCodes, false},
	slotIsolate:           {func() Command { return new(SetIsolation) }, MayManageCodes, false},
	slotForget:            {func() Command { return new(ForgetSlot) }, MayManageCodes, false},
	"domain.set":          {func() Command { return new(SetDomain) }, MayReport, false},
	"seat.leave":          {func() Command { return new(LeaveSlot) }, MayReport, true},
	"slot.rotation":       {func() Command { return new(SetRotation) }, MayManageCodes, false},
	keyDestroy:            {func() Command { return new(DestroyKey) }, MayManageKeys, false},
	"key.destroyed":       {func() Command { return new(ReportDestroyed) }, MayReport, true},
	"key.abandon":         {func() Command { return new(AbandonKey) }, MayReport, false},
	"key.unmet":           {func() Command { return new(ReportUnmet) }, MayReport, true},
	"key.order-freeze":    {func() Command { return new(FreezeKey) }, MayReport, true},
	"key.order-change":    {func() Command { return new(OrderAttributes) }, MayReport, true},
	"certificate.order":   {func() Command { return new(OrderCertificate) }, MayReport, true},
	"certificate.report":  {func() Command { return new(ReportOrders) }, MayReport, true},
	"key.accept":          {func() Command { return new(AcceptKey) }, MayManageKeys, false},
	keyPurpose:            {func() Command { return new(SetPurpose) }, MayManageKeys, false},
	"key.report-again":    {func() Command { return new(ReportKeyAgain) }, MayManageKeys, false},
	keyFollow:             {func() Command { return new(FollowDeletion) }, MayReport, true},
	keysKeep:              {func() Command { return new(KeepKeys) }, MaySynchronize, false},
	"deletions.confirm":   {func() Command { return new(ConfirmDeletions) }, MayManageKeys, false},
	keysConfirmLoss:       {func() Command { return new(ConfirmLoss) }, MayManageKeys, false},
	slotSync:              {func() Command { return new(SetSync) }, MayManageSlots, false},
	syncRelease:           {func() Command { return new(ReleaseKeys) }, MaySynchronize, false},
	"keys.restore":        {func() Command { return new(RestoreKeys) }, MaySynchronize, false},
	"keys.report":         {func() Command { return new(ReportKeys) }, MayReport, true},
	"data.report":         {func() Command { return new(ReportData) }, MayReport, true},
	"package.record":      {func() Command { return new(RecordPackage) }, MaySynchronize, false},
	"package.receipt":     {func() Command { return new(RecordReceipt) }, MaySynchronize, false},
	"receipt.bring":       {func() Command { return new(BringReceipt) }, MaySynchronize, false},
	"package.undelivered": {func() Command { return new(RefusePackage) }, MayReport, false},
	"custodian.put":       {func() Command { return new(PutCustodian) }, MayKeepAccount, false},
	"custodian.card":      {func() Command { return new(AddCustodianCard) }, MayKeepAccount, false},
	"custodian.card-gone": {func() Command { return new(RemoveCustodianCard) }, MayKeepAccount, false},
	"custodian.hand-over": {func() Command { return new(HandOverCard) }, MayManageCodes, false},
	"custody.put":         {func() Command { return new(PutSplit) }, MayManageCodes, false},
	"custody.remove":      {func() Command { return new(RemoveSplit) }, MayManageCodes, false},
	"seat.carry":          {func() Command { return new(CarrySeat) }, MayManageCodes, false},
	"app.put":             {func() Command { return new(PutApp) }, MayManageApps, false},
	"app.remove":          {func() Command { return new(RemoveApp) }, MayManageApps, false},
	"app.run":             {func() Command { return new(ReportRun) }, MayReport, true},
	"app.turn":            {func() Command { return new(TakeTurn) }, MayReport, true},
	signingAdd:            {func() Command { return new(AddSigningClient) }, MayManageKeys, false},
	signingChange:         {func() Command { return new(ChangeSigningClient) }, MayManageKeys, false},
	"signing.revoke":      {func() Command { return new(RevokeSigningClient) }, MayManageKeys, false},
	signingResume:         {func() Command { return new(ResumeSigningClient) }, MayManageKeys, false},
	signingOpen:           {func() Command { return new(OpenSigningClient) }, MayManageKeys, false},
	signingClose:          {func() Command { return new(CloseSigningClient) }, MayManageKeys, false},
	"signing.end-period":  {func() Command { return new(EndPeriod) }, MayReport, true},
	"signing.code":        {func() Command { return new(IssueClientCode) }, MayManageKeys, false},
	"signing.enroll":      {func() Command { return new(EnrollClient) }, MayReport, false},
	"signing.renew":       {func() Command { return new(RenewClient) }, MayReport, false},
	"signing.contacts":    {func() Command { return new(ReportContacts) }, MayReport, true},
	"signing.copies":      {func() Command { return new(ReportCopies) }, MayReport, true},
	"signing.agent":       {func() Command { return new(ReportAgent) }, MayReport, true},
	"signing.report":      {func() Command { return new(ReportSigned) }, MayReport, true},
	ActUse:                {func() Command { return new(ReportUses) }, MayReport, true},
	"certificate.keep":    {func() Command { return new(KeepCertificate) }, MayReport, true},
	"act.begin":           {func() Command { return new(BeginAct) }, "", true},
	"act.end":             {func() Command { return new(EndAct) }, MayEndAct, true},
	"act.record":          {func() Command { return new(RecordAct) }, MayReport, true},
	"audit.sign":          {func() Command { return new(SignAudit) }, MayReport, true},
	"notices.record":      {func() Command { return new(RecordNotices) }, MayReport, true},
	"note":                {func() Command { return new(RecordNote) }, MayReport, true},

	certificateRevoke:    {func() Command { return new(RevokeCertificate) }, MayManageKeys, false},
	"certificate.record": {func() Command { return new(RecordIssued) }, MayReport, true},
	crlSet:               {func() Command { return new(SetCRL) }, MayManageKeys, false},
	crlConfirm:           {func() Command { return new(ConfirmCRL) }, MayManageKeys, false},
	"crl.reserve":        {func() Command { return new(ReserveCRL) }, MayReport, true},
	"crl.store":          {func() Command { return new(StoreCRL) }, MayReport, true},
	"crl.stage":          {func() Command { return new(StageCRL) }, MayReport, true},
	"crl.merge":          {func() Command { return new(ImportCRL) }, MayReport, true},

	recoveryCode:       {func() Command { return new(SetRecoveryCode) }, MayManageBackups, false},
	"backup.plan":      {func() Command { return new(SetBackupPlan) }, MayManageBackups, false},
	"backup.report":    {func() Command { return new(ReportBackups) }, MayReport, true},
	"backup.keys":      {func() Command { return new(ReportBackedUp) }, MayReport, true},
	"backup.drilled":   {func() Command { return new(RecordDrill) }, MayReport, true},
	"backup.tested":    {func() Command { return new(ReportTested) }, MayReport, true},
	backupProved:       {func() Command { return new(ReportProved) }, MayReport, true},
	backupCarry:        {func() Command { return new(CarryBackup) }, MayManageBackups, false},
	backupForget:       {func() Command { return new(ForgetCarried) }, MayManageBackups, false},
	backupRollback:     {func() Command { return new(ReportRollback) }, MayReport, true},
	backupCards:        {func() Command { return new(ProtectBackups) }, MayManageBackups, false},
	"backup.card":      {func() Command { return new(PutBackupCard) }, MayManageBackups, false},
	"backup.card-gone": {func() Command { return new(RemoveBackupCard) }, MayManageBackups, false},

	destinationSet:       {func() Command { return new(SetDestination) }, MayManageBackups, false},
	"destination.remove": {func() Command { return new(RemoveDestination) }, MayManageBackups, false},
	recipientSet:         {func() Command { return new(SetRecipient) }, MayManageNodes, false},
	"recipient.remove":   {func() Command { return new(RemoveRecipient) }, MayManageNodes, false},

	"destruction.withdraw": {func() Command { return new(WithdrawDestruction) }, MayManageKeys, false},
	"destructions.forget":  {func() Command { return new(ForgetDestroyed) }, MayManageCodes, false},

	restoreDismiss: {func() Command { return new(DismissItem) }, MayManageBackups, true},
	exportAdopt:    {func() Command { return new(AdoptExported) }, MayReport, true},
	restoreExpect:  {func() Command { return new(ExpectKeys) }, MayReport, true},
	restoreFinish:  {func() Command { return new(FinishRestore) }, MayReport, true},

	escrowMaster:         {func() Command { return new(AddMaster) }, MayManageEscrow, false},
	"escrow.activate":    {func() Command { return new(ActivateMaster) }, MayManageEscrow, false},
	"escrow.master-gone": {func() Command { return new(RemoveMaster) }, MayManageEscrow, false},
	"escrow.default":     {func() Command { return new(SetEscrowSlot) }, MayManageEscrow, false},
	escrowPut:            {func() Command { return new(PutEscrowed) }, MayManageKeys, false},
	escrowVerify:         {func() Command { return new(ReportEscrowed) }, MayReport, true},
	"escrow.drop":        {func() Command { return new(DropEscrowed) }, MayManageEscrow, false},

	exportOpen:  {func() Command { return new(OpenExport) }, MayManageCodes, false},
	exportClose: {func() Command { return new(CloseExport) }, MayCloseExports, false},

	policySet:           {func() Command { return new(SetPolicy) }, MayManagePolicies, false},
	"policy.remove":     {func() Command { return new(RemovePolicy) }, MayManagePolicies, false},
	policyAdoptSet:      {func() Command { return new(AdoptPolicySet) }, MayManagePolicies, false},
	policyLeaveSet:      {func() Command { return new(LeavePolicySet) }, MayManagePolicies, false},
	"approval.request":  {func() Command { return new(RequestApproval) }, "", false},
	"approval.approve":  {func() Command { return new(Approve) }, MayApprove, false},
	"approval.reject":   {func() Command { return new(Reject) }, MayApprove, false},
	"approval.withdraw": {func() Command { return new(Withdraw) }, MayWithdraw, false},

	"account.put":      {func() Command { return new(PutAccount) }, MayManageAccounts, false},
	"account.password": {func() Command { return new(SetPassword) }, MayKeepAccount, false},
	"account.reset":    {func() Command { return new(ResetPassword) }, MayManageAccounts, false},
	"account.remove":   {func() Command { return new(RemoveAccount) }, MayManageAccounts, false},

	apiTokenCreate: {func() Command { return new(CreateAPIToken) }, MayKeepAccount, false},
	apiTokenRevoke: {func() Command { return new(RevokeAPIToken) }, MayRevokeTokens, false},

	"account.lock":         {func() Command { return new(ReportLock) }, MayReport, true},
	"account.unlock":       {func() Command { return new(UnlockAccount) }, MayManageAccounts, false},
	"account.end-sessions": {func() Command { return new(EndSessions) }, MayKeepAccount, false},
	"factor.totp":          {func() Command { return new(SetTOTP) }, MayKeepAccount, false},
	"factor.passkey":       {func() Command { return new(AddPasskey) }, MayKeepAccount, false},
	"factor.certificate":   {func() Command { return new(AddCertificate) }, MayKeepAccount, false},
	"factor.remove":        {func() Command { return new(RemoveFactor) }, MayKeepAccount, false},
	"factor.used":          {func() Command { return new(ReportFactor) }, MayReport, true},
}

// TrailActs lists what apply can write as the act of an audit entry by itself: the kinds of commands, of which
// the quiet ones stand there when they are denied, the end of what takes several, a theft, and those of notes. Acts on an HSM are named by BeginAct.
func TrailActs() []string {
	acts := slices.DeleteFunc(sorted(kinds), func(kind string) bool { return kind == kindBeginAct }) // it stands under the act's name
	acts = append(acts, ownerReplaced, actStolen, actDeleted, actPostponed, actVanished, actLoss, actRestored, actSuspended, actOrderRefused, NoteWrongCard)
	acts = append(acts, ActCountGap, ActUseLimit)
	return slices.Concat(acts, noteActs, hsmNotes, []string{actKeysGone, actKeysBack, actKeysGivenUp})
}

// permission is what the actor of cmd needs.
func permission(cmd Command) Permission { return cmp.Or(kinds[cmd.Kind()].may, cmd.rules().may) }

// slotOf is the label of the slot for which a role is enough to send cmd, or "".
func slotOf(cmd Command) string { return cmd.rules().slot }

// AuditObject returns the object that the audit log names for cmd, and whether it records cmd when that succeeds.
func AuditObject(cmd Command) (object string, recorded bool) {
	object, _ = cmd.describe()
	return object, !kinds[cmd.Kind()].quiet
}

// guarded is a command that takes more than its permission, depending on what it changes.
type guarded interface {
	allowed(s *State, m Meta) error
}

// authorize tells whether the actor of a command may do it, and knows what it replaces, before policies are asked.
func (s *State) authorize(cmd Command, m Meta) error {
	p, r := permission(cmd), cmd.rules()
	if _, ok := cmd.(*EndSessions); ok && m.Actor.Token != "" { // it changes no credential, and a token has no sessions of its own
		p = MayManageAccounts
	}
	if err := s.CheckAPIToken(m.Actor, m.Time); err != nil && p != MayEndAct {
		return err
	}
	if err := Authorize(s, m.Actor, m.Node, p, r.slot); err != nil {
		return err
	}
	if err := s.checkIsolation(cmd, m); err != nil {
		return err
	}
	_, later := cmd.(*ConfirmLoss) // protocol 5 records its other refusals first, so its method allowed checks this
	if err := m.Actor.InPerson(); err != nil && !r.scriptable && !later {
		return err
	}
	if m.Actor.Kind == ByNode && r.nodeRefusal != nil {
		return r.nodeRefusal
	}
	if m.Actor.Kind == ByClient && kinds[cmd.Kind()].may != MayEndAct {
		if err := s.clientMay(cmd, m); err != nil {
			return err
		}
	}
	if c, ok := cmd.(guarded); ok {
		if err := c.allowed(s, m); err != nil {
			return err
		}
	}
	return check(s.CheckUses(cmd, m.Actor), s.unchanged(cmd))
}

// follower is a command with consequences of their own, which come after it in the audit trail.
type follower interface {
	after(s *State, m Meta)
}

// Next returns the State after the entry at index. It returns a new State also when the command is
// refused: Index moves on, and the audit trail says what was refused and why.
//
// States must be made one from the other, in a line: the audit trail of all of them shares one array.
func Next(s *State, index uint64, e *LogEntry) (*State, error) {
	next := *s
	next.Index = index
	m := e.Meta
	if s.replays(entriesLackScope) {
		m.unscoped = len(s.Nodes) > 0
	}
	object, detail := e.Command.describe()
	err := s.authorize(e.Command, m)
	if err == nil {
		err = next.passPolicies(e.Command, m)
	}
	if err == nil {
		err = next.run(s, e.Command, m)
	}
	if err == nil {
		if !kinds[e.Kind].quiet {
			next.record(m, Entry{Act: e.Kind, Object: object, Result: Done, Detail: detail, Scope: s.scopeOf(e.Command)})
		}
		if c, ok := e.Command.(follower); ok {
			c.after(&next, m)
		}
		if _, stays := next.Nodes[m.Voter]; m.Voter != "" && !stays {
			err = refuse("vote-needed", m.Voter)
		}
	}
	if err != nil {
		next = *s
		next.Index = index
		refusal := AsError(err)
		alert := refusal.alert
		if alert == "" && refusal.Code == Denied && !s.crossedRemoval(refusal, m) {
			alert = AlertDenied
		}
		if act, begins := e.Command.(*BeginAct); begins {
			next.record(m, s.refusalEntry(Entry{Act: act.Act, Object: object, ActID: act.ID, Alert: alert, Scope: s.scopeOf(e.Command)}, refusal))
		} else if (!kinds[e.Kind].quiet || refusal.Code == Denied) && !s.lostSendRace(refusal) {
			next.record(m, s.refusalEntry(Entry{Act: e.Kind, Object: object, Alert: alert, Scope: s.scopeOf(e.Command)}, refusal))
		}
		next.endExpiredExports(m)
		return &next, refusal
	}
	next.trackKeys(s, e.Command, m)
	next.trackGivenUp(s, m)
	next.trackSeals(s, e.Command, m)
	next.trackAttributes(s, e.Command, m)
	next.trackAgents(s)
	next.endExpiredExports(m)
	return &next, nil
}
