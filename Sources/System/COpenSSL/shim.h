// OpenSSL 3, with functions for macros and variadic functions that Swift cannot call.
#ifndef WAGGLE_COPENSSL_SHIM_H
#define WAGGLE_COPENSSL_SHIM_H

#include <string.h>

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#pragma clang assume_nonnull begin

// MARK: AES-GCM, with a context that has its key

/// Encrypts `count` bytes to `out`, followed by a tag of 16 bytes; returns 1 on success.
static inline int waggle_gcm_seal(EVP_CIPHER_CTX *context, const unsigned char *nonce,
                                  const unsigned char *_Nullable additional, int additional_count,
                                  const unsigned char *_Nullable plain, int count,
                                  unsigned char *out) {
    int done = 0;
    return EVP_EncryptInit_ex(context, NULL, NULL, NULL, nonce) == 1
        && (additional_count == 0
            || EVP_EncryptUpdate(context, NULL, &done, additional, additional_count) == 1)
        && (count == 0 || EVP_EncryptUpdate(context, out, &done, plain, count) == 1)
        && EVP_EncryptFinal_ex(context, out + count, &done) == 1
        && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, 16, out + count) == 1;
}

/// Decrypts `count` bytes followed by a tag of 16 bytes; returns 1 when the tag is valid.
/// Otherwise the content of `out` must not be used.
static inline int waggle_gcm_open(EVP_CIPHER_CTX *context, const unsigned char *nonce,
                                  const unsigned char *_Nullable additional, int additional_count,
                                  const unsigned char *sealed, int count,
                                  unsigned char *_Nullable out) {
    int done = 0;
    return EVP_DecryptInit_ex(context, NULL, NULL, NULL, nonce) == 1
        && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, 16, (void *)(sealed + count)) == 1
        && (additional_count == 0
            || EVP_DecryptUpdate(context, NULL, &done, additional, additional_count) == 1)
        && (count == 0 || EVP_DecryptUpdate(context, out, &done, sealed, count) == 1)
        && EVP_DecryptFinal_ex(context, out == NULL ? NULL : out + count, &done) == 1;
}

// MARK: keys and certificates

static inline EVP_PKEY *_Nullable waggle_new_p256_key(void) { return EVP_EC_gen("P-256"); }

/// Whether a key is on P-256 and has the usual encoding: named curve, uncompressed point (RFC 5480
/// §2).
static inline int waggle_is_p256_key(EVP_PKEY *key) {
    static const unsigned char head[] = {
        0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06,
        0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04,
    };
    unsigned char *bytes = NULL;
    int count = i2d_PUBKEY(key, &bytes);
    int is_p256 = count == sizeof head + 64 && memcmp(bytes, head, sizeof head) == 0;
    OPENSSL_free(bytes);
    return is_p256;
}

/// The password callback for encrypted PEM: fails instead of prompting on the terminal.
static inline int waggle_no_password(char *_Nullable buffer, int size, int writing, void *_Nullable unused) {
    return -1;
}

/// Wraps OPENSSL_free, which is a macro.
static inline void waggle_free(void *_Nullable allocated) { OPENSSL_free(allocated); }

/// Sets a serial number of 20 bytes with 158 random bits (RFC 5280 §4.1.2.2).
static inline int waggle_set_serial(X509 *certificate) {
    unsigned char bytes[20];
    if (RAND_bytes(bytes, sizeof bytes) != 1) return 0;
    bytes[0] = (bytes[0] & 0x3f) | 0x40;
    BIGNUM *number = BN_bin2bn(bytes, sizeof bytes, NULL);
    int set = number != NULL
        && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != NULL;
    BN_free(number);
    return set;
}

/// Adds an extension; `value` is a constant in the syntax of openssl.cnf.
static inline int waggle_add_extension(X509 *certificate, X509 *issuer, int kind,
                                       const char *value) {
    X509V3_CTX context;
    memset(&context, 0, sizeof context);
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    int added = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return added;
}

/// Adds a host name to `names`, which is created with the first one.
static inline int waggle_add_host_name(GENERAL_NAMES *_Nullable *_Nonnull names, const char *text) {
    if (*names == NULL) *names = sk_GENERAL_NAME_new_null();
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_IA5STRING *value = ASN1_IA5STRING_new();
    if (*names == NULL || name == NULL || ASN1_STRING_set(value, text, -1) != 1) {
        ASN1_IA5STRING_free(value);
        GENERAL_NAME_free(name);
        return 0;
    }
    GENERAL_NAME_set0_value(name, GEN_DNS, value);
    if (sk_GENERAL_NAME_push(*names, name) > 0) return 1;
    GENERAL_NAME_free(name);
    return 0;
}

/// The seconds since 1970 of a certificate's time.
static inline long long waggle_seconds(const ASN1_TIME *time) {
    int days = 0, seconds = 0;
    ASN1_TIME *start = ASN1_TIME_set(NULL, 0);
    int known = start != NULL && ASN1_TIME_diff(&days, &seconds, start, time) == 1;
    ASN1_TIME_free(start);
    return known ? days * 86400LL + seconds : 0;
}

/// Removes the identifier of the issuer's key.
static inline void waggle_remove_issuer_key(X509 *certificate) {
    int place = X509_get_ext_by_NID(certificate, NID_authority_key_identifier, -1);
    if (place >= 0) X509_EXTENSION_free(X509_delete_ext(certificate, place));
}

/// Checks a certificate as clients and servers do that trust `root` alone; returns the number of
/// `openssl verify`.
static inline int waggle_verify(X509 *certificate, X509 *_Nullable between, X509 *root) {
    const int purposes[] = {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT};
    X509_STORE *trusted = X509_STORE_new();
    STACK_OF(X509) *others = sk_X509_new_null();
    int ready = trusted != NULL && others != NULL && X509_STORE_add_cert(trusted, root) == 1
        && (between == NULL || sk_X509_push(others, between) > 0);
    int fault = ready ? X509_V_OK : X509_V_ERR_OUT_OF_MEM;
    for (int at = 0; at < 2 && fault == X509_V_OK; at++) {
        X509_STORE_CTX *check = X509_STORE_CTX_new();
        fault = X509_V_ERR_OUT_OF_MEM;
        if (check != NULL && X509_STORE_CTX_init(check, trusted, certificate, others) == 1
            && X509_STORE_CTX_set_purpose(check, purposes[at]) == 1) {
            int passed = X509_verify_cert(check) == 1;
            fault = passed ? X509_V_OK : X509_STORE_CTX_get_error(check);
            if (!passed && fault == X509_V_OK) fault = X509_V_ERR_UNSPECIFIED;
        }
        X509_STORE_CTX_free(check);
    }
    sk_X509_free(others);
    X509_STORE_free(trusted);
    return fault;
}

// MARK: TLS

/// Sends `certificate` behind the own one; wraps a macro.
static inline int waggle_add_to_chain(SSL_CTX *context, X509 *certificate) {
    return SSL_CTX_add1_chain_cert(context, certificate) == 1;
}

/// The server's ALPN callback: selects its own protocol, or aborts the handshake if the client
/// does not offer it.
static int waggle_choose_protocol(SSL *session, const unsigned char *_Nonnull *_Nonnull out,
                                  unsigned char *out_count, const unsigned char *offered,
                                  unsigned int offered_count, void *own) {
    size_t count = strlen((const char *)own);
    for (unsigned int at = 0; at < offered_count; at += 1u + offered[at]) {
        if (offered[at] != count || offered_count - at - 1 < count) continue;
        if (memcmp(offered + at + 1, own, count) != 0) continue;
        *out = offered + at + 1;
        *out_count = offered[at];
        return SSL_TLSEXT_ERR_OK;
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

/// Restricts clients and servers to the protocol `name` (RFC 7301), which must never be freed.
static inline int waggle_set_protocol(SSL_CTX *context, const char *name) {
    size_t count = strlen(name);
    unsigned char offer[256];
    if (count == 0 || count > 255) return 0;
    offer[0] = (unsigned char)count;
    memcpy(offer + 1, name, count);
    SSL_CTX_set_alpn_select_cb(context, waggle_choose_protocol, (void *)name);
    return SSL_CTX_set_alpn_protos(context, offer, (unsigned int)count + 1) == 0;
}

/// Allows only TLS 1.3, which has no renegotiation, and no session tickets, so that each
/// connection exchanges certificates. Sends no certificates but the given ones: the peer has the root.
/// Requests the peer's certificate, but accepts a client without one.
static inline int waggle_limit_tls(SSL_CTX *context, long certificate_bytes) {
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_max_cert_list(context, certificate_bytes);
    return SSL_CTX_set_num_tickets(context, 0) == 1
        && SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1
        && SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) == 1;
}

/// Accepts a peer's certificate that is trusted but outside its dates.
static int waggle_overlook_expiry(int trusted, X509_STORE_CTX *check) {
    int error = X509_STORE_CTX_get_error(check);
    if (trusted || (error != X509_V_ERR_CERT_HAS_EXPIRED && error != X509_V_ERR_CERT_NOT_YET_VALID)) return trusted;
    if (X509_STORE_CTX_get_error_depth(check) != 0) return 0;
    X509_STORE_CTX_set_error(check, X509_V_OK);
    return 1;
}

static inline void waggle_accept_expired(SSL_CTX *context) {
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, waggle_overlook_expiry);
}

/// Accepts every server, for a client that has to ask for the root certificate first.
static inline void waggle_accept_all(SSL_CTX *context) {
    SSL_CTX_set_verify(context, SSL_VERIFY_NONE, NULL);
}

#pragma clang assume_nonnull end

#endif
