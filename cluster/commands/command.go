package commands

import "github.com/keyferry/keyferry/cluster/model"

// Command is one act that changes the State. The set is closed; Kinds lists it.
//
// How commands evolve: a kind never changes what it means, and its existing fields never change. A new
// meaning is a new kind that KindsSince lists, or a new field with a since tag. The leader proposes a command
// of that kind, or with that field set, only once every member knows it.
type Command interface {
	// Kind is the name of the command in the log.
	Kind() string
	// Validate checks the shape, without any State, before the command is proposed.
	Validate() error
	// Describe names the object that the audit trail mentions, with a detail where one helps.
	Describe() (object, detail string)
}

// Validate checks the form of a command and of its actor. It needs no State.
func Validate(cmd Command, actor model.Actor) error {
	return model.Check(actor.Validate(), cmd.Validate())
}

// Kind is what the package knows about one kind of command.
type Kind struct {
	Make  func() Command
	May   model.Permission // what its actor needs; for acts, the command itself says more
	Quiet bool             // apply writes the audit entries of success itself, if any
}

// Kinds is the table of all commands. Retired names are never reused; none is retired so far.
var Kinds = map[string]Kind{
	"cluster.force":        {func() Command { return new(ForceRule) }, model.MayManageNodes, false},
	"cluster.create":       {func() Command { return new(CreateCluster) }, model.MayCreateCluster, false},
	"invite.add":           {func() Command { return new(AddInvite) }, model.MayManageNodes, false},
	"invite.remove":        {func() Command { return new(RemoveInvite) }, model.MayManageNodes, false},
	"node.admit":           {func() Command { return new(AdmitNode) }, model.MayAdmit, false},
	"node.set":             {func() Command { return new(SetNode) }, model.MayReport, true},
	"node.identity":        {func() Command { return new(ReplaceIdentity) }, model.MayManageNodes, false},
	"node.retire":          {func() Command { return new(RetireIdentity) }, model.MayReport, true},
	"owner.replace":        {func() Command { return new(ReplaceOwner) }, model.MayManageNodes, false},
	"owner.certified":      {func() Command { return new(CertifyUnder) }, model.MayReport, true},
	"node.connect":         {func() Command { return new(ConnectNode) }, model.MayReport, true},
	"node.vote":            {func() Command { return new(SetVote) }, model.MayManageNodes, false},
	"node.remove":          {func() Command { return new(RemoveNode) }, model.MayManageNodes, false},
	"stolen.settle":        {func() Command { return new(SettleStolen) }, model.MayManageNodes, false},
	"lease.take":           {func() Command { return new(TakeLease) }, model.MayManageNodes, false},
	"lease.take-over":      {func() Command { return new(TakeOverLease) }, model.MayManageNodes, false},
	"lease.extend":         {func() Command { return new(ExtendLease) }, model.MayManageNodes, false},
	"lease.release":        {func() Command { return new(ReleaseLease) }, model.MayManageNodes, false},
	"settings.set":         {func() Command { return new(SetSettings) }, model.MayManageNodes, false},
	"trust.set":            {func() Command { return new(SetTrust) }, model.MayManageTrust, false},
	"seat.put":             {func() Command { return new(PutSeat) }, model.MayTellSeat, false},
	"seat.report":          {func() Command { return new(ReportSeat) }, model.MayReport, true},
	model.ActSeatRemove:    {func() Command { return new(RemoveSeat) }, model.MayManageSlots, false},
	model.ActSeatAdmit:     {func() Command { return new(AdmitSeat) }, model.MayManageCodes, false},
	model.ActSeatLevel:     {func() Command { return new(SetLevel) }, model.MayManageCodes, false},
	model.ActSlotSettings:  {func() Command { return new(SetSlotSettings) }, model.MayManageCodes, false},
	ActSlotWrappingKey:     {func() Command { return new(SetWrappingKey) }, model.MayManageCodes, false},
	ActSlotIsolate:         {func() Command { return new(SetIsolation) }, model.MayManageCodes, false},
	ActSlotForget:          {func() Command { return new(ForgetSlot) }, model.MayManageCodes, false},
	"domain.set":           {func() Command { return new(SetDomain) }, model.MayReport, false},
	"domain.officers":      {func() Command { return new(RelockOfficers) }, model.MayReport, false},
	"seat.leave":           {func() Command { return new(LeaveSlot) }, model.MayReport, true},
	"slot.rotation":        {func() Command { return new(SetRotation) }, model.MayManageCodes, false},
	model.ActKeyDestroy:    {func() Command { return new(DestroyKey) }, model.MayManageKeys, false},
	"key.destroyed":        {func() Command { return new(ReportDestroyed) }, model.MayReport, true},
	"key.abandon":          {func() Command { return new(AbandonKey) }, model.MayReport, false},
	"key.unmet":            {func() Command { return new(ReportUnmet) }, model.MayReport, true},
	"key.order-freeze":     {func() Command { return new(FreezeKey) }, model.MayReport, true},
	"key.order-change":     {func() Command { return new(OrderAttributes) }, model.MayReport, true},
	"certificate.order":    {func() Command { return new(OrderCertificate) }, model.MayReport, true},
	"certificate.report":   {func() Command { return new(ReportOrders) }, model.MayReport, true},
	"key.accept":           {func() Command { return new(AcceptKey) }, model.MayManageKeys, false},
	actKeyPurpose:          {func() Command { return new(SetPurpose) }, model.MayManageKeys, false},
	"key.report-again":     {func() Command { return new(ReportKeyAgain) }, model.MayManageKeys, false},
	model.ActKeyFollow:     {func() Command { return new(FollowDeletion) }, model.MayReport, true},
	model.ActKeysKeep:      {func() Command { return new(KeepKeys) }, model.MaySynchronize, false},
	"deletions.confirm":    {func() Command { return new(ConfirmDeletions) }, model.MayManageKeys, false},
	ActKeysConfirmLoss:     {func() Command { return new(ConfirmLoss) }, model.MayManageKeys, false},
	model.ActSlotSync:      {func() Command { return new(SetSync) }, model.MayManageSlots, false},
	model.ActSyncRelease:   {func() Command { return new(ReleaseKeys) }, model.MaySynchronize, false},
	"keys.restore":         {func() Command { return new(RestoreKeys) }, model.MaySynchronize, false},
	"keys.report":          {func() Command { return new(ReportKeys) }, model.MayReport, true},
	"data.report":          {func() Command { return new(ReportData) }, model.MayReport, true},
	"package.record":       {func() Command { return new(RecordPackage) }, model.MaySynchronize, false},
	"package.receipt":      {func() Command { return new(RecordReceipt) }, model.MaySynchronize, false},
	"receipt.bring":        {func() Command { return new(BringReceipt) }, model.MaySynchronize, false},
	"package.undelivered":  {func() Command { return new(RefusePackage) }, model.MayReport, false},
	"custodian.put":        {func() Command { return new(PutCustodian) }, model.MayKeepAccount, false},
	"custodian.card":       {func() Command { return new(AddCustodianCard) }, model.MayKeepAccount, false},
	"custodian.card-gone":  {func() Command { return new(RemoveCustodianCard) }, model.MayKeepAccount, false},
	"custodian.hand-over":  {func() Command { return new(HandOverCard) }, model.MayManageCodes, false},
	"custody.put":          {func() Command { return new(PutSplit) }, model.MayManageCodes, false},
	"custody.remove":       {func() Command { return new(RemoveSplit) }, model.MayManageCodes, false},
	"seat.carry":           {func() Command { return new(CarrySeat) }, model.MayManageCodes, false},
	"app.put":              {func() Command { return new(PutApp) }, model.MayManageApps, false},
	"app.remove":           {func() Command { return new(RemoveApp) }, model.MayManageApps, false},
	"app.run":              {func() Command { return new(ReportRun) }, model.MayReport, true},
	"app.turn":             {func() Command { return new(TakeTurn) }, model.MayReport, true},
	model.ActSigningAdd:    {func() Command { return new(AddClient) }, model.MayManageKeys, false},
	model.ActSigningChange: {func() Command { return new(ChangeClient) }, model.MayManageKeys, false},
	"signing.revoke":       {func() Command { return new(RevokeClient) }, model.MayManageKeys, false},
	model.ActSigningResume: {func() Command { return new(ReopenClient) }, model.MayManageKeys, false},
	model.ActSigningOpen:   {func() Command { return new(OpenClient) }, model.MayManageKeys, false},
	model.ActSigningClose:  {func() Command { return new(CloseClient) }, model.MayManageKeys, false},
	"signing.end-period":   {func() Command { return new(EndPeriod) }, model.MayReport, true},
	"signing.code":         {func() Command { return new(IssueClientCode) }, model.MayManageKeys, false},
	"signing.enroll":       {func() Command { return new(EnrollClient) }, model.MayReport, false},
	"signing.renew":        {func() Command { return new(RenewClient) }, model.MayReport, false},
	"signing.contacts":     {func() Command { return new(ReportContacts) }, model.MayReport, true},
	"signing.copies":       {func() Command { return new(ReportCopies) }, model.MayReport, true},
	"signing.agent":        {func() Command { return new(ReportAgent) }, model.MayReport, true},
	"signing.report":       {func() Command { return new(ReportSigned) }, model.MayReport, true},
	model.ActUse:           {func() Command { return new(ReportUses) }, model.MayReport, true},
	"certificate.keep":     {func() Command { return new(KeepCertificate) }, model.MayReport, true},
	"act.begin":            {func() Command { return new(BeginAct) }, "", true},
	"act.end":              {func() Command { return new(EndAct) }, model.MayEndAct, true},
	"act.record":           {func() Command { return new(RecordAct) }, model.MayReport, true},
	"audit.sign":           {func() Command { return new(SignAudit) }, model.MayReport, true},
	"notices.record":       {func() Command { return new(RecordNotices) }, model.MayReport, true},
	"note":                 {func() Command { return new(RecordNote) }, model.MayReport, true},

	model.ActCertificateRevoke: {func() Command { return new(RevokeCertificate) }, model.MayManageKeys, false},
	"certificate.record":       {func() Command { return new(RecordIssued) }, model.MayReport, true},
	model.ActCRLSet:            {func() Command { return new(SetCRL) }, model.MayManageKeys, false},
	model.ActCRLConfirm:        {func() Command { return new(ConfirmCRL) }, model.MayManageKeys, false},
	model.ActCRLWatch:          {func() Command { return new(WatchCRL) }, model.MayManageKeys, false},
	model.ActCRLUnwatch:        {func() Command { return new(UnwatchCRL) }, model.MayManageKeys, false},
	"crl.report":               {func() Command { return new(ReportCRL) }, model.MayReport, true},
	"crl.reserve":              {func() Command { return new(ReserveCRL) }, model.MayReport, true},
	"crl.store":                {func() Command { return new(StoreCRL) }, model.MayReport, true},
	"crl.stage":                {func() Command { return new(StageCRL) }, model.MayReport, true},
	"crl.merge":                {func() Command { return new(ImportCRL) }, model.MayReport, true},

	model.ActRecoveryCode: {func() Command { return new(SetRecoveryCode) }, model.MayManageBackups, false},
	"backup.plan":         {func() Command { return new(SetBackupPlan) }, model.MayManageBackups, false},
	"backup.report":       {func() Command { return new(ReportBackups) }, model.MayReport, true},
	"backup.keys":         {func() Command { return new(ReportBackedUp) }, model.MayReport, true},
	"backup.drilled":      {func() Command { return new(RecordDrill) }, model.MayReport, true},
	"backup.tested":       {func() Command { return new(ReportTested) }, model.MayReport, true},
	ActBackupProved:       {func() Command { return new(ReportProved) }, model.MayReport, true},
	ActBackupCarry:        {func() Command { return new(CarryBackup) }, model.MayManageBackups, false},
	ActBackupForget:       {func() Command { return new(ForgetCarried) }, model.MayManageBackups, false},
	ActBackupRollback:     {func() Command { return new(ReportRollback) }, model.MayReport, true},
	ActReturned:           {func() Command { return new(ReportReturn) }, model.MayReport, true},
	model.ActBackupCards:  {func() Command { return new(ProtectBackups) }, model.MayManageBackups, false},
	"backup.card":         {func() Command { return new(PutBackupCard) }, model.MayManageBackups, false},
	"backup.card-gone":    {func() Command { return new(RemoveBackupCard) }, model.MayManageBackups, false},

	model.ActDestinationSet: {func() Command { return new(SetDestination) }, model.MayManageBackups, false},
	"destination.remove":    {func() Command { return new(RemoveDestination) }, model.MayManageBackups, false},
	model.ActRecipientSet:   {func() Command { return new(SetRecipient) }, model.MayManageNodes, false},
	"recipient.remove":      {func() Command { return new(RemoveRecipient) }, model.MayManageNodes, false},

	"destruction.withdraw": {func() Command { return new(WithdrawDestruction) }, model.MayManageKeys, false},
	"destructions.forget":  {func() Command { return new(ForgetDestroyed) }, model.MayManageCodes, false},

	ActRestoreDismiss:    {func() Command { return new(DismissItem) }, model.MayManageBackups, true},
	model.ActExportAdopt: {func() Command { return new(AdoptExported) }, model.MayReport, true},
	ActRestoreExpect:     {func() Command { return new(ExpectKeys) }, model.MayReport, true},
	ActRestoreFinish:     {func() Command { return new(FinishRestore) }, model.MayReport, true},

	model.ActEscrowMaster: {func() Command { return new(AddMaster) }, model.MayManageEscrow, false},
	"escrow.activate":     {func() Command { return new(ActivateMaster) }, model.MayManageEscrow, false},
	"escrow.master-gone":  {func() Command { return new(RemoveMaster) }, model.MayManageEscrow, false},
	"escrow.default":      {func() Command { return new(SetEscrowSlot) }, model.MayManageEscrow, false},
	model.ActEscrowPut:    {func() Command { return new(PutEscrowed) }, model.MayManageKeys, false},
	ActEscrowVerify:       {func() Command { return new(ReportEscrowed) }, model.MayReport, true},
	"escrow.drop":         {func() Command { return new(DropEscrowed) }, model.MayManageEscrow, false},

	"import-key.record": {func() Command { return new(RecordImportKey) }, model.MayReport, true},
	"import-key.report": {func() Command { return new(ReportImportKeys) }, model.MayReport, true},

	model.ActExportOpen:  {func() Command { return new(OpenExport) }, model.MayManageCodes, false},
	model.ActExportClose: {func() Command { return new(CloseExport) }, model.MayCloseExports, false},

	model.ActPolicySet:  {func() Command { return new(SetPolicy) }, model.MayManagePolicies, false},
	"policy.remove":     {func() Command { return new(RemovePolicy) }, model.MayManagePolicies, false},
	ActPolicyAdoptSet:   {func() Command { return new(AdoptPolicySet) }, model.MayManagePolicies, false},
	ActPolicyLeaveSet:   {func() Command { return new(LeavePolicySet) }, model.MayManagePolicies, false},
	"approval.request":  {func() Command { return new(RequestApproval) }, "", false},
	"approval.approve":  {func() Command { return new(Approve) }, model.MayApprove, false},
	"approval.reject":   {func() Command { return new(Reject) }, model.MayApprove, false},
	"approval.withdraw": {func() Command { return new(Withdraw) }, model.MayWithdraw, false},

	"risk.accept":   {func() Command { return new(AcceptRisk) }, model.MayManagePolicies, false},
	"risk.withdraw": {func() Command { return new(WithdrawRisk) }, model.MayManagePolicies, false},
	"risk.lapse":    {func() Command { return new(LapseRisk) }, model.MayReport, false},

	"account.put":      {func() Command { return new(PutAccount) }, model.MayManageAccounts, false},
	"account.password": {func() Command { return new(SetPassword) }, model.MayKeepAccount, false},
	ActAccountKey:      {func() Command { return new(SetFirstKey) }, model.MayKeepAccount, false},
	"account.reset":    {func() Command { return new(ResetPassword) }, model.MayManageAccounts, false},
	"account.remove":   {func() Command { return new(RemoveAccount) }, model.MayManageAccounts, false},

	ActProviderSet:    {func() Command { return new(SetProvider) }, model.MayManageAccounts, false},
	ActProviderRemove: {func() Command { return new(RemoveProvider) }, model.MayManageAccounts, false},
	ActAccountBind:    {func() Command { return new(BindAccount) }, model.MayKeepAccount, false},
	ActAccountGroups:  {func() Command { return new(ReportGroups) }, model.MayReport, true},

	ActAPITokenCreate: {func() Command { return new(CreateAPIToken) }, model.MayKeepAccount, false},
	ActAPITokenRevoke: {func() Command { return new(RevokeAPIToken) }, model.MayRevokeTokens, false},

	"account.lock":         {func() Command { return new(ReportLock) }, model.MayReport, true},
	"account.unlock":       {func() Command { return new(UnlockAccount) }, model.MayManageAccounts, false},
	"account.end-sessions": {func() Command { return new(EndSessions) }, model.MayKeepAccount, false},
	"factor.totp":          {func() Command { return new(SetTOTP) }, model.MayKeepAccount, false},
	"factor.passkey":       {func() Command { return new(AddPasskey) }, model.MayKeepAccount, false},
	"factor.certificate":   {func() Command { return new(AddCertificate) }, model.MayKeepAccount, false},
	"factor.remove":        {func() Command { return new(RemoveFactor) }, model.MayKeepAccount, false},
	"factor.used":          {func() Command { return new(ReportFactor) }, model.MayReport, true},
}

// KindsSince has the protocols of the commands that came after MinProtocol.
var KindsSince = map[string]int{
	ActAccountKey:      8,
	"cluster.returned": 8,
	"crl.report":       8,
	"crl.unwatch":      8,
	"crl.watch":        8,
	"domain.officers":  8,
	"key.order-change": 8,
	"signing.agent":    8,

	"import-key.record": 8,
	"import-key.report": 8,

	ActProviderSet:    8,
	ActProviderRemove: 8,
	ActAccountBind:    8,
	ActAccountGroups:  8,

	"risk.accept":   8,
	"risk.lapse":    8,
	"risk.withdraw": 8,
}
