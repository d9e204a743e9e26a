package yubihsm

import "slices"

// A creator describes a command that creates an object.
type creator struct {
	typ    Type
	origin origin
	needs  Capability
}

var creators = map[Command]creator{
	PutOpaque:          {Opaque, imported, 1 << 1},
	PutAuthKey:         {AuthKey, imported, 1 << 2},
	PutPrivateKey:      {PrivateKey, imported, 1 << 3},
	GeneratePrivateKey: {PrivateKey, generated, 1 << 4},
	PutWrapKey:         {WrapKey, imported, 1 << 14},
	GenerateWrapKey:    {WrapKey, generated, 1 << 15},
	PutHMACKey:         {HMACKey, imported, 1 << 20},
	GenerateHMACKey:    {HMACKey, generated, 1 << 21},
	PutAESKey:          {AESKey, imported, 1 << 47},
	GenerateAESKey:     {AESKey, generated, 1 << 48},
	PutPublicWrapKey:   {PublicWrapKey, imported, 1 << 54},
}

// run runs a command that has arrived in the session.
func (s *session) run(c Command, in *input) (out []byte) {
	require(c < PutPublicWrapKey || s.minor >= 4, badCommand)
	if how, ok := creators[c]; ok {
		return s.create(how, in)
	}

	switch c {
	case echo:
		return *in
	case closeSession:
		s.sessions[slices.Index(s.sessions[:], s)] = nil
	case listObjects:
		for _, o := range s.objects {
			if o.Domains&s.user.Domains != 0 && o.matches(*in) {
				out = append(be.AppendUint16(out, o.ID), byte(o.Type), o.sequence)
			}
		}
	case objectInfo:
		return s.get(in.uint16(), in.typ()).info()
	case getOpaque:
		s.user.needs(CanGetOpaque)
		return s.get(in.uint16(), Opaque).Value
	case getPublicKey:
		id := in.uint16()
		t := PrivateKey
		if len(*in) > 0 {
			t = in.typ()
		}
		o := s.get(id, t)
		return append([]byte{byte(o.Algorithm)}, o.public()...)
	case getRandom:
		s.user.needs(CanGetRandom)
		return random(int(in.uint16()))
	case DeleteObject:
		gone := s.get(in.uint16(), in.typ())
		s.user.needs(types[gone.Type].deletion)
		s.objects = slices.DeleteFunc(s.objects, func(o *Object) bool { return o == gone })
	case ExportObject:
		return s.exportObject(in)
	case ImportObject:
		return s.importObject(in)
	case ExportKey:
		return s.exportKey(in)
	case ImportKey:
		return s.importKey(in)
	default:
		op, ok := operations[c]
		require(ok, badCommand)
		return op.run(s.use(in.uint16(), op.key, op.needs), in)
	}

	return out
}

func (s *session) get(id uint16, t Type) *Object {
	o := s.find(t, id)
	require(o != nil && o.Domains&s.user.Domains != 0, notFound)
	return o
}

// use returns a key if both it and the session have a capability.
func (s *session) use(id uint16, t Type, c Capability) *Object {
	s.user.needs(c)
	o := s.get(id, t)
	o.needs(c)
	return o
}

// add stores an object in the session's domains, and returns its ID.
func (s *session) add(o *Object, from origin) []byte {
	o.Domains = o.Domains & s.user.Domains
	o.origin = from
	s.store(o)
	return be.AppendUint16(nil, o.ID)
}

func (s *session) create(how creator, in *input) []byte {
	o := in.object(how.typ)
	if o.Type == AuthKey || o.Type == WrapKey || o.Type == PublicWrapKey {
		o.Delegated = in.capabilities()
	}

	s.user.needs(how.needs)
	s.user.delegates(o)
	wrapsByRSA := o.Type == WrapKey && rsaBits[o.Algorithm] > 0
	require(s.has(o.Algorithm) && (!wrapsByRSA || s.minor >= 4), badData)

	switch {
	case o.Type == PrivateKey || wrapsByRSA:
		o.Value = privateKey(o.Algorithm, in)
	case how.origin == generated:
		o.Value = random(secretSizes[o.Algorithm])
	default:
		o.Value = *in
	}

	return s.add(o, how.origin)
}
