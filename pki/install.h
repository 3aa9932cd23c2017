/* The derivation of a master's files from the key ring (pki/authority.h) during a rotation:
 *
 * - The CA file or sa.pub lists the issuer, and then the other version if both are accepted. The key file has
 *   the issuer's key.
 * - A leaf of the other version gets a new key and certificate, because old disks and snapshots contain its
 *   key. No backup is kept. A leaf of an unrelated or external CA stays.
 * - A leaf with its own file is followed by the issuer's cross certificate.
 * - A kubeconfig has the same CAs as the CA file, and keeps unrelated ones. One without a usable client
 *   certificate is skipped.
 *
 * Every function does only what is missing, and one process at a time runs them. ring/installing-KIND holds
 * the trust set from before the first write until after the last one, so that a boot can complete the work.
 */
#ifndef PKI_INSTALL_H
#define PKI_INSTALL_H

#include "pki/kind.h"
#include "pki/table.h"
#include <stdint.h>

/* Returns 1 if a file was written, 0 if none had to be, or a negative errno with *e. */
int pki_install(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *trust,
                struct pki_error *e);
/* Fails if pki_install() would lack the issuer's key, or would have to skip a kubeconfig. Read-only. */
int pki_install_check(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *trust,
                      struct pki_error *e);

/* Completes an interrupted pki_install(). Otherwise makes the leaves and kubeconfigs match the CA file, for
 * example after `kubeadm certs renew` has removed the cross certificates. Does nothing in a cluster that has
 * never rotated this kind. Reports each leaf that it changes by its name, with PKI_MADE. Returns like
 * pki_install(). `report` may be NULL. */
int pki_install_repair(const struct pki_params *p, enum pki_kind kind, pki_report_fn report, void *userdata,
                       struct pki_error *e);
/* Finds the trust set that the files have, or that an unfinished pki_install() leads to. Returns false if the
 * key ring does not have the issuer. */
bool pki_install_trust(const struct pki_params *p, enum pki_kind kind, struct pki_trust_set *ret);
/* Returns true if a leaf lacks its cross certificate, and no pki_install() is unfinished. Read-only. */
bool pki_install_is_damaged(const struct pki_params *p, enum pki_kind kind);
/* Returns a number that changes when a certificate's file does. It is cheap enough to poll. */
uint64_t pki_install_stamp(const struct pki_params *p);

/* Looks for a leaf that the other version has signed. Returns true and writes its name if there is one. */
bool pki_install_find_stale(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *trust,
                            char name[PKI_TITLE_SIZE]);

#endif
