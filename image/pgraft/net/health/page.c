/*
 * page.c
 *	  The page that a browser gets at "/": page.html, which the Makefile makes a C string of.
 *
 * It asks for /overview and /events, so that it costs this process no more than another client does.
 */
#include "net/health/health_private.h"
#include "net/health/page_text.h"

const char pgraft_page_type[] = "text/html; charset=utf-8";

/* The page may run only its own inline code, and may contact only its own server. */
const char pgraft_page_policy[] =
	"default-src 'none'; connect-src 'self'; style-src '" PAGE_STYLE "'; script-src '" PAGE_SCRIPT
	"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

/*
 * Browsers get page.html at "/", unless the request was refused. The Makefile turns it into a C string. The page
 * fetches /overview and /events, so it costs no more than any other client.
 */
bool
pgraft_page_is_wanted(const PgraftHttpRequest *request, const PgraftHttpResponse *answer)
{
	return request->wants_html && answer->type != NULL && pgraft_span_is(request->path, "/");
}

PgraftText
pgraft_page(void)
{
	return (PgraftText){.buf = (char *) page, .size = sizeof page, .used = sizeof page - 1};
}
