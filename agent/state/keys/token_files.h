/* The search for copies of service account tokens. A CNI plugin runs outside any pod, so its DaemonSet writes
 * a token into a file on each node. Some replace that token after hours, and others only when they restart.
 * Tokens are not verified, and no result contains one. */
#ifndef AGENT_KEYS_TOKEN_FILES_H
#define AGENT_KEYS_TOKEN_FILES_H

#include "pki/authority.h"

/* Finds the next token in the text that has not expired, and moves *at behind it. Pure. */
bool token_files_next_signer(const char **at, time_t now, struct pki_id *ret);

enum { TOKEN_FILES_MAX = 8, TOKEN_FILE_PATH = 128 };
struct token_files {
        bool complete; /* false: there may be more files */
        struct token_file {
                char path[TOKEN_FILE_PATH]; /* for messages; may be cut */
                struct pki_id signer;
        } v[TOKEN_FILES_MAX];
        size_t n;
};
/* Searches the directories of CNI plugins below `root`. */
void token_files_find(const char *root, time_t now, struct token_files *ret);
/* Tests whether that search includes the directory. Pure. */
bool token_files_cover(const char *dir);

#endif
