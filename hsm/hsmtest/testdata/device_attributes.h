// The limits of device.c that concern attributes. In WHERE stands a function or * for all, and after a slash the classes to which the
// limit is confined: C_UnwrapKey/34 means private and secret keys. With =VALUE, only that value is refused, ignored or hidden.
//   refuses WHERE ATTRIBUTE[=VALUE] [RETURN]   RETURN is CKR_ATTRIBUTE_TYPE_INVALID by default
//   requires WHERE ATTRIBUTE [RETURN]
//   ignores WHERE ATTRIBUTE[=VALUE]
//   forces WHERE ATTRIBUTE=VALUE               a flag, whatever the template says
//   defaults WHERE ATTRIBUTE=VALUE             a flag, where the template says nothing
//   swaps WHERE ATTRIBUTE OTHER                two usages
//   truncates WHERE ATTRIBUTE BYTES
//   invents-id WHERE                           two random bytes
//   hides WHERE ATTRIBUTE[=VALUE] [RETURN]     when it is read
//   pads WHERE ATTRIBUTE                       a number is read with a leading zero
//   bare-points                                CKA_EC_POINT is read without its DER header
//   stops-reading                              C_GetAttributeValue returns at the first attribute that fails
//   ignores-changes                            C_SetAttributeValue succeeds, and does nothing

typedef struct { const char *line; word type, value, more; int valued; } rule;
typedef struct { attribute a[64]; word count; unsigned char id[2], tag[8]; } draft; // a template that can be changed

// next_rule advances to the next limit of a kind that applies to a function and a class.
static int next_rule(rule *r, const char *kind, int n, word class) {
	while ((r->line = limit(r->line, kind))) {
		size_t name = strcspn(r->line, "/ \n"), where = strcspn(r->line, " \n");
		if (*r->line != '*' && (strlen(names[n]) != name || strncmp(r->line, names[n], name))) continue;
		if (where > name && !memchr(r->line + name, '0' + class, where - name)) continue;
		char *rest = (char *)r->line + where;
		r->type = *rest == ' ' ? strtoul(rest, &rest, 16) : 0;
		r->value = (r->valued = *rest == '=') ? strtoul(rest + 1, &rest, 16) : 0;
		r->more = *rest == ' ' ? strtoul(rest, NULL, 16) : ATTRIBUTE_TYPE_INVALID;
		return 1;
	}
	return 0;
}
#define EACH(kind) for (rule r = {0}; next_rule(&r, kind, n, class);)

static word number(const attribute *a) { return !a ? 0 : a->length == sizeof(word) ? *(word *)a->value : a->length ? *(unsigned char *)a->value : 0; }
static int matches(rule r, const attribute *a) { return a && a->type == r.type && (!r.valued || number(a) == r.value); }

static word number_of(word session, word object, word type) { // -1 if it has none
	word value = 0;
	attribute a = {type, &value, sizeof value};
	return CALL(GET_ATTRIBUTES, session, object, (word)&a, 1) ? (word)-1 : value;
}

static void begin(draft *d, const word *template) {
	if ((d->count = template[1]) > 48) abort();
	if (d->count) memcpy(d->a, (void *)template[0], d->count * sizeof *d->a);
}
static attribute *find(draft *d, word type) {
	for (word i = 0; i < d->count; i++) if (d->a[i].type == type) return &d->a[i];
	return NULL;
}
static void drop(draft *d, word type) {
	for (attribute *a; (a = find(d, type));) memmove(a, a + 1, (d->a + --d->count - a) * sizeof *a);
}
static void put(draft *d, attribute a) {
	drop(d, a.type);
	word at = a.type == 0x170 ? d->count : 0; // SoftHSM takes nothing after CKA_MODIFIABLE
	memmove(d->a + at + 1, d->a + at, (d->count++ - at) * sizeof a);
	d->a[at] = a;
}
static void put_flag(draft *d, word type, word is) { put(d, (attribute){type, &yes_no[!is], 1}); }
static void put_random(draft *d, word type, unsigned char *room, word bytes) {
	if (getentropy(room, bytes)) abort();
	put(d, (attribute){type, room, bytes});
}

// edit applies the limits to the template of a function.
static word edit(int n, word class, draft *d) {
	int fresh = n != COPY && n != SET_ATTRIBUTES;
	attribute *a;
	EACH("refuses") if (matches(r, find(d, r.type))) return r.more;
	EACH("requires") if (fresh && !find(d, r.type)) return r.more;
	EACH("requires") if (n == UNWRAP && r.type == 0x161 && !limit(NULL, "terse")) drop(d, r.type); // SoftHSM refuses CKA_VALUE_LEN
	EACH("ignores") if (matches(r, find(d, r.type))) drop(d, r.type);
	EACH("swaps") {
		word one = number(find(d, r.type)), other = number(find(d, r.more));
		put_flag(d, r.type, other), put_flag(d, r.more, one);
		if (class == 3) drop(d, 0x104), drop(d, 0x106), drop(d, 0x10A); // the usages of the other half
		if (class == 2) drop(d, 0x105), drop(d, 0x107), drop(d, 0x108);
	}
	EACH("defaults") if (fresh && !find(d, r.type)) put_flag(d, r.type, r.value);
	EACH("forces") if (fresh || find(d, r.type)) put_flag(d, r.type, r.value);
	EACH("truncates") if ((a = find(d, r.type)) && a->length > r.more) a->length = r.more;
	EACH("invents-id") if (n != SET_ATTRIBUTES && class) put_random(d, 0x102, d->id, sizeof d->id);
	return OK;
}

static word read_one(word session, word object, word class, attribute *to) {
	unsigned char room[2049] = {0}, *value = room + 1;
	attribute got = {to->type, value, sizeof room - 1};
	int n = GET_ATTRIBUTES, padded = 0, bare = to->type == 0x181 && limit(NULL, "bare-points");
	EACH("hides") if (r.type == to->type && (!r.valued || number_of(session, object, r.type) == r.value)) return to->length = -1, r.more;
	if (to->type == TAG && limit(NULL, "adds-public")) return to->length = 0, OK;
	EACH("pads") padded |= r.type == to->type;
	if (!(padded || bare) || CALL(n, session, object, (word)&got, 1) || got.length < 3) return CALL(n, session, object, (word)to, 1);
	int skipped = padded ? -1 : value[1] == 0x81 ? 3 : 2;
	if (to->value && to->length < got.length - skipped) return to->length = -1, TOO_SMALL;
	to->length = got.length - skipped;
	if (to->value) memcpy(to->value, value + skipped, to->length);
	return OK;
}

static word read_attributes(word session, word object, attribute *a, word count) {
	int stops = !!limit(NULL, "stops-reading"), n = GET_ATTRIBUTES;
	if (!stops && !limit(NULL, "hides") && !limit(NULL, "pads") && !limit(NULL, "bare-points") && !limit(NULL, "adds-public"))
		return CALL(n, session, object, (word)a, count);
	word class = number_of(session, object, 0), result = OK;
	if (class == (word)-1) return CALL(n, session, object, (word)a, count);
	for (word i = 0; i < count; i++) {
		word r = read_one(session, object, class, &a[i]);
		if (r && (stops || (r != ATTRIBUTE_SENSITIVE && r != ATTRIBUTE_TYPE_INVALID && r != TOO_SMALL))) return r;
		if (r) result = r;
	}
	return result;
}
