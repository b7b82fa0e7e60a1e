/*
 * links_test.c
 *	  The steps by which TLS between servers is turned on.
 */
#include "core/links.h"

#include "check.h"

TEST(each_step_is_read_from_its_name)
{
	PgraftLinks links;

	CHECK(pgraft_links_parse("require\n", &links) && links == PGRAFT_LINKS_REQUIRE);
	CHECK(pgraft_links_parse("dial\n", &links) && links == PGRAFT_LINKS_DIAL);
	CHECK(pgraft_links_parse("accept\n", &links) && links == PGRAFT_LINKS_ACCEPT);
	CHECK_TEXT(pgraft_links_name(PGRAFT_LINKS_DIAL), "dial");
}

TEST(any_other_text_changes_nothing)
{
	const char *bad[] = {"", "\n", "accept", "acc\n", "accepts\n", "Accept\n", "accept\ndial\n"};
	PgraftLinks links = PGRAFT_LINKS_REQUIRE;

	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
		CHECK(!pgraft_links_parse(bad[i], &links) && links == PGRAFT_LINKS_REQUIRE);
}

TEST(a_server_stops_dialling_in_plain_text_one_step_before_it_is_refused)
{
	CHECK(pgraft_links_allow_plain(PGRAFT_LINKS_ACCEPT, false) && pgraft_links_allow_plain(PGRAFT_LINKS_ACCEPT, true));
	CHECK(!pgraft_links_allow_plain(PGRAFT_LINKS_DIAL, false) && pgraft_links_allow_plain(PGRAFT_LINKS_DIAL, true));
	CHECK(!pgraft_links_allow_plain(PGRAFT_LINKS_REQUIRE, false));
	CHECK(!pgraft_links_allow_plain(PGRAFT_LINKS_REQUIRE, true));
}
