/*
 * policy_links_test.c
 *	  Runs the policy on patterns of broken links: all of three servers, and seeded ones of five (S8).
 */
#include "check.h"
#include "links_roles.h"

#define MINUTE_MS 60000

/* Writes are back for good by then.  It allows for a rewind or two. */
#define BACK_MS (2 * MINUTE_MS)

/* Longer than any timeout of the policy. */
#define REST_MS (11 * MINUTE_MS)

#define PATTERNS_OF_THREE 4096
#define PATTERNS_OF_FIVE  10000
#define MOST_SHOWN		  5

#define EACH_LINK(pattern) \
	for (int port = 0; port < PGRAFT_N_PORTS; port++) \
		for (int from = 1; from <= (pattern)->n; from++) \
			for (int to = 1; to <= (pattern)->n; to++) \
				if (from != to)

static Pattern
of_three(unsigned bits)
{
	Pattern pattern = {.n = 3};

	EACH_LINK(&pattern)
	{
		pattern.broken[port][from][to] = (bits & 1) != 0;
		bits >>= 1;
	}
	return pattern;
}

/* By chance alone few patterns would leave a majority connected, so three of four spare three servers. */
static Pattern
of_five(uint64_t *seed)
{
	Pattern pattern = {.n = 5};
	const bool spares = next_random(seed) >> 62 != 0;
	const uint64_t most = spares ? 90 : 40;
	const uint64_t percent[] = {next_random(seed) % most, next_random(seed) % most};
	unsigned spared = 0;

	while (spares && __builtin_popcount(spared) < 3)
		spared |= PGRAFT_NODE(1 + next_random(seed) % 5);
	EACH_LINK(&pattern)
	{
		pattern.broken[port][from][to] =
			((spared >> from & spared >> to & 1) == 0) && next_random(seed) % 100 < percent[port];
	}
	return pattern;
}

/* S8: do the servers of some majority all reach each other on both ports? */
static bool
is_promised(const Pattern *pattern)
{
	for (unsigned servers = 0; servers < 2u << pattern->n; servers += 2)
	{
		bool connected = __builtin_popcount(servers) > pattern->n / 2;

		EACH_LINK(pattern)
		{
			connected = connected && !(pattern->broken[port][from][to] && (servers >> from & servers >> to & 1) != 0);
		}
		if (connected)
			return true;
	}
	return false;
}

/* Could any server commit after a promotion, with the right data? */
static bool
is_possible(const Pattern *pattern)
{
	int followers[MAX_SERVERS + 1] = {0};

	EACH_LINK(pattern)
	{
		followers[to] += port == PGRAFT_PORT_POSTGRES && !pattern->broken[port][from][to] &&
						 !pattern->broken[PGRAFT_PORT_RAFT][from][to] && !pattern->broken[PGRAFT_PORT_RAFT][to][from];
		if (followers[to] >= pattern->n / 2)
			return true;
	}
	return false;
}

static uint64_t
highest_term(void)
{
	uint64_t term = 0;

	EACH_SERVER(s)
	{
		term = s->term > term ? s->term : term;
	}
	return term;
}

static void
run_until(int64_t ms)
{
	while (model.now < ms && model.state.n_promotions < MAX_HISTORY - 1)
		tick();
}

static void
fail(const char *what, int32_t first_primary)
{
	char links[512] = "";

	if (check_failures >= MOST_SHOWN)
	{
		check_failures++;
		return;
	}
	EACH_LINK(&model.pattern)
	{
		if (model.pattern.broken[port][from][to])
			sprintf(links + strlen(links), " %d>%d:%s", from, to, port == PGRAFT_PORT_RAFT ? "raft" : "pg");
	}
	CHECK_FAIL("%s in term %d, from primary %d without%s", what, (int) highest_term(), first_primary, links);
}

/* Returns whether S8 applies. */
static bool
check_pattern(const Pattern *pattern, int32_t first_primary, uint64_t seed)
{
	const bool promised = is_promised(pattern);
	uint64_t term;
	int promotions;
	bool commits;

	begin(pattern, first_primary, seed);
	run_until(BACK_MS);
	term = highest_term();
	promotions = model.state.n_promotions;
	commits = acknowledged_ms == model.now;
	run_until(BACK_MS + REST_MS);
	if (promised && !(commits && acknowledged_ms == model.now))
		fail("no commit", first_primary);
	else if (promised && highest_term() != term)
		fail("no rest", first_primary);
	else if (!is_possible(pattern) && model.state.n_promotions != promotions)
		fail("useless promotions", first_primary);
	return promised;
}

TEST(S8_three_servers_come_to_rest_with_any_broken_links_and_commit_if_two_reach_each_other)
{
	int promised = 0;

	for (unsigned bits = 0; bits < PATTERNS_OF_THREE; bits++)
		for (int32_t first = 1; first <= 3; first++)
		{
			const Pattern pattern = of_three(bits);

			promised += check_pattern(&pattern, first, 1 + 3 * bits + (unsigned) first);
		}
	CHECK_INT(promised, 3 * (PATTERNS_OF_THREE - 15 * 15 * 15));
	CHECK_INT(check_failures, 0);
}

TEST(S8_five_servers_come_to_rest_with_seeded_broken_links_and_commit_if_three_reach_each_other)
{
	uint64_t seed = 1;
	int promised = 0;

	for (int i = 0; i < PATTERNS_OF_FIVE; i++)
	{
		const Pattern pattern = of_five(&seed);

		promised += check_pattern(&pattern, 1 + i % 5, seed);
	}
	CHECK(promised > PATTERNS_OF_FIVE * 3 / 4);
	CHECK_INT(check_failures, 0);
}

/* Few seeds let a standby ask for a rewind from that primary before the picture shows the links as broken. */
TEST(S8_holds_if_the_links_break_just_as_a_server_is_elected_that_nobody_can_stream_from)
{
	Pattern pattern = {.n = 5};

	EACH_LINK(&pattern)
	{
		pattern.broken[port][from][to] = from == 1 || to == 1 || (port == PGRAFT_PORT_POSTGRES && to == 2);
	}
	for (uint64_t seed = 1; seed <= 1000; seed++)
		CHECK(check_pattern(&pattern, 1, seed));
}

TEST(R18_no_broken_link_moves_the_primary_while_failover_is_paused)
{
	for (unsigned bits = 0; bits < PATTERNS_OF_THREE; bits++)
	{
		const Pattern pattern = of_three(bits);

		if (!is_promised(&pattern))
			continue;
		begin(&pattern, 1, 1 + bits);
		CHECK(apply_config(&model.state, "failover_enabled", "false"));
		run_until(BACK_MS);
		for (int i = 0; i < model.state.n_promotions; i++)
			if (model.state.promotions[i].node_id != 1)
				fail("another primary", 1);
	}
}
