#include "agent/base/clients/kept_connection.h"
#include "agent/base/clients/curl.h"
#include "agent/base/util/macros.h"

void *kept_connection_take(struct kept_connection *k) {
        return k && k->easy ? TAKE_PTR(k->easy) : curl_easy_init();
}

void kept_connection_return(struct kept_connection *k, void *easy) {
        if (!k || !easy || k->easy) {
                curl_easy_cleanup(easy);
                return;
        }
        curl_easy_reset(easy); /* the options point into the caller's stack */
        k->easy = easy;
}

void kept_connection_done(struct kept_connection *k) {
        curl_easy_cleanup(TAKE_PTR(k->easy));
}
