// A stand-in for a reader with a PIN pad (PC/SC part 10). It is linked against vpcd, where pcscd finds the rest of the driver.
// It only verifies, because OpenSC changes no PIN of a PIV card at a pad. The PIN is filled in on the card's side: see fromPad.
#include <string.h>

typedef unsigned long dword;
struct io_header { dword protocol, length; };

long IFDHTransmitToICC(dword lun, struct io_header send, unsigned char *command, dword size, unsigned char *response, dword *room, struct io_header *receive);

enum { get_features = 0x42000d48, verify_pin = 0x42330006, not_supported = 614 };

long IFDHControl(dword lun, dword code, unsigned char *in, dword in_size, unsigned char *out, dword room, dword *out_size) {
	static const unsigned char features[] = {6, 4, 0x42, 0x33, 0, 6};
	*out_size = 0;
	if (code == get_features && room >= sizeof features) {
		memcpy(out, features, *out_size = sizeof features);
		return 0;
	}
	const dword at = 19; // where the command for the card begins
	if (code != verify_pin || in_size < at + 4)
		return not_supported;
	unsigned char command[] = {0xff, in[at + 1], in[at + 2], in[at + 3]};
	struct io_header header = {1, sizeof header};
	*out_size = room;
	return IFDHTransmitToICC(lun, header, command, sizeof command, out, out_size, &header);
}
