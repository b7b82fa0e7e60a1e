/*
 * http_request_test.c
 *	  Tests the parsing of requests and the writing of response headers.
 */
#include "core/http_request.h"

#include <stdlib.h>

#include "check.h"

static PgraftHttpRequest request;

static PgraftHttpResult
read_text(const char *text)
{
	return pgraft_http_read(text, strlen(text), 0, &request);
}

static void
check_span(PgraftSpan span, const char *expected)
{
	char text[256] = "";

	memcpy(text, span.at, span.size);
	CHECK_TEXT(text, expected);
}

TEST(the_check_of_haproxy_is_read)
{
	CHECK_INT(read_text("OPTIONS /primary HTTP/1.0\r\n\r\n"), PGRAFT_HTTP_COMPLETE);
	CHECK_INT(request.method, PGRAFT_HTTP_OPTIONS);
	check_span(request.path, "/primary");
	CHECK_INT(request.query.size, 0);
	CHECK(!request.keep_alive);
}

TEST(path_query_and_what_is_said_of_the_connection_are_read)
{
	CHECK_INT(read_text("GET /replica?lag=10MB&a=b HTTP/1.1\r\nHost: a\r\nACCEPT: text/html,*/*\r\n\r\nnext"),
			  PGRAFT_HTTP_COMPLETE);
	CHECK_INT(request.method, PGRAFT_HTTP_GET);
	check_span(request.path, "/replica");
	check_span(pgraft_query_value(request.query, "lag"), "10MB");
	check_span(pgraft_query_value(request.query, "a"), "b");
	CHECK(pgraft_query_value(request.query, "la").at == NULL);
	CHECK(request.keep_alive && request.wants_html);
	CHECK_INT(request.size, strlen("GET /replica?lag=10MB&a=b HTTP/1.1\r\nHost: a\r\nACCEPT: text/html,*/*\r\n\r\n"));
	CHECK_INT(read_text("HEAD / HTTP/1.1\r\nConnection: Close\r\n\r\n"), PGRAFT_HTTP_COMPLETE);
	CHECK(!request.keep_alive && !request.wants_html);
	CHECK_INT(read_text("GET / HTTP/1.0\nConnection: Keep-Alive\n\n"), PGRAFT_HTTP_COMPLETE);
	CHECK(request.keep_alive);
	CHECK_INT(read_text("DELETE / HTTP/1.1\r\n\r\n"), PGRAFT_HTTP_COMPLETE);
	CHECK_INT(request.method, PGRAFT_HTTP_OTHER);
}

TEST(nothing_is_read_behind_a_body)
{
	CHECK_INT(read_text("GET / HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc"), PGRAFT_HTTP_COMPLETE);
	CHECK(!request.keep_alive);
	CHECK_INT(read_text("GET / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nConnection: keep-alive\r\n\r\n"),
			  PGRAFT_HTTP_COMPLETE);
	CHECK(!request.keep_alive);
}

TEST(what_is_no_request_is_refused)
{
	static const char *const wrong[] = {
		"\x16\x03\x01",
		"get / HTTP/1.1\r\n\r\n",
		"GET /\r\n\r\n",
		"GET / HTTP/2.0\r\n\r\n",
		"GET / HTTP/1.10\r\n\r\n",
		"GET  / HTTP/1.1\r\n\r\n",
		"GET primary HTTP/1.1\r\n\r\n",
		"GET http://a/primary HTTP/1.1\r\n\r\n",
		"GET / HTTP/1.1\r\nno colon\r\n\r\n",
		"GET / HTTP/1.1\r\n: no name\r\n\r\n",
		"GET / HTTP/1.1\r\nA : b\r\n\r\n",
		"GET / HTTP/1.1\r\nA: b\r\n c\r\n\r\n",
		"GET /\x01 HTTP/1.1\r\n\r\n",
		"GET / HTTP/1.1\r\nA: \x7f\r\n\r\n",
	};

	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		if (read_text(wrong[i]) != PGRAFT_HTTP_INVALID)
			CHECK_FAIL("taken: %s", wrong[i]);
	CHECK_INT(pgraft_http_read("GET / HTTP/1.1\r\nA: \0\r\n\r\n", 24, 0, &request), PGRAFT_HTTP_INVALID);
}

TEST(a_request_that_comes_in_any_two_pieces_is_read_as_one_that_comes_whole)
{
	static const char text[] = "\r\nGET /cluster HTTP/1.1\r\nHost: a\r\n\r\n";
	const size_t size = sizeof text - 1;

	for (size_t first = 0; first < size; first++)
	{
		char *bytes = malloc(size);

		memcpy(bytes, text, size);
		CHECK_INT(pgraft_http_read(bytes, first, 0, &request), PGRAFT_HTTP_INCOMPLETE);
		CHECK_INT(pgraft_http_read(bytes, size, first, &request), PGRAFT_HTTP_COMPLETE);
		CHECK_INT(request.size, size);
		check_span(request.path, "/cluster");
		free(bytes);
	}
}

TEST(an_answer_says_how_long_it_is_and_whether_more_may_be_asked)
{
	char bytes[512];
	PgraftText text;

	pgraft_text_begin(&text, bytes, sizeof bytes);
	pgraft_http_write_head(&text, 200, "application/json", 7, true);
	CHECK_TEXT(bytes, "HTTP/1.1 200 OK\r\nCache-Control: no-store\r\nContent-Type: application/json\r\n"
					  "Content-Length: 7\r\nConnection: keep-alive\r\n\r\n");
	pgraft_text_begin(&text, bytes, sizeof bytes);
	pgraft_http_write_head(&text, 405, NULL, 0, false);
	CHECK_TEXT(bytes, "HTTP/1.1 405 Method Not Allowed\r\nCache-Control: no-store\r\nContent-Length: 0\r\n"
					  "Allow: GET, HEAD, OPTIONS\r\nConnection: close\r\n\r\n");
}

TEST(a_head_takes_one_more_line)
{
	char bytes[128];
	PgraftText text;

	pgraft_text_begin(&text, bytes, sizeof bytes);
	pgraft_http_write_head(&text, 200, NULL, 7, true);
	pgraft_http_add_header(&text, "Vary", "Accept");
	CHECK_TEXT(bytes, "HTTP/1.1 200 OK\r\nCache-Control: no-store\r\nContent-Length: 7\r\nConnection: keep-alive\r\n"
					  "Vary: Accept\r\n\r\n");
	CHECK_INT(text.used, strlen(bytes));
	pgraft_http_add_header(&text, "Too-Long", "for what is left of these bytes");
	CHECK(text.failed);
}

TEST(text_that_does_not_fit_is_not_cut_in_the_middle_of_a_piece)
{
	char bytes[8];
	PgraftText text;

	pgraft_text_begin(&text, bytes, sizeof bytes);
	pgraft_text_add(&text, "%s", "1234");
	pgraft_text_add(&text, "%s", "5678");
	CHECK(text.failed);
	CHECK_TEXT(bytes, "1234");
	pgraft_text_add(&text, "%s", "5");
	CHECK_TEXT(bytes, "1234");
}

TEST(any_text_becomes_a_json_string)
{
	char bytes[128];
	PgraftText text;

	pgraft_text_begin(&text, bytes, sizeof bytes);
	pgraft_text_add_json(&text,
						 "a\"\\\n\x7f \xc3\xa9 \xe2\x82\xac \xf0\x9f\x90\x98 \xff \xc0\x80 \xed\xa0\x80 \xe2\x82");
	CHECK_TEXT(bytes, "\"a\\\"\\\\\\u000a\\u007f \xc3\xa9 \xe2\x82\xac \xf0\x9f\x90\x98 \\ufffd \\ufffd\\ufffd "
					  "\\ufffd\\ufffd\\ufffd \\ufffd\\ufffd\"");
}

TEST(times_are_written_as_patroni_and_browsers_read_them)
{
	char bytes[64];
	PgraftText text;

	pgraft_text_begin(&text, bytes, sizeof bytes);
	pgraft_text_add_time(&text, 1700000000123);
	pgraft_text_add_time(&text, 0);
	CHECK_TEXT(bytes, "\"2023-11-14T22:13:20.123+00:00\"null");
}
