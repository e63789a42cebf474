// The part of libsodium that opens what dockerd has encrypted.
#include <sodium/crypto_secretbox.h>
