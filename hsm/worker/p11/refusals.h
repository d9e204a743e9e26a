// See refusals.c.

// RETURN_VALUES is above all return values that PKCS#11 2.40 defines. Its last one stands for any greater value, such as a vendor's.
enum { RETURN_VALUES = 0x202 };

void refusals_note(unsigned long rv);
void refusals_take(unsigned char returned[RETURN_VALUES]);
