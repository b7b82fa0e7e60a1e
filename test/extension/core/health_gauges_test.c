/*
 * health_gauges_test.c
 *	  Tests the metrics of the disk, the transaction age and the certificate.
 */
#include "health_view.h"

static bool
has(const char *piece)
{
	CHECK_INT(ask("/metrics"), 200);
	return strstr(response_bytes, piece) != NULL;
}

TEST(figures_beyond_31_bits_are_told_in_full)
{
	view_server(2);
	view.server.transaction_age = UINT32_C(2147483650);
	view.gauges = (PgraftGauges){.free_bytes = INT64_C(5000000000001),
								 .size_bytes = INT64_C(8000000000000),
								 .certificate_from = 1700000000,
								 .certificate_until = INT64_C(2200000000)};
	CHECK(has("# TYPE pgraft_transaction_age gauge\npgraft_transaction_age 2147483650\n"));
	CHECK(has("# TYPE pgraft_volume_free_bytes gauge\npgraft_volume_free_bytes 5000000000001\n"));
	CHECK(has("\npgraft_volume_size_bytes 8000000000000\n"));
	CHECK(has("\npgraft_certificate_start_timestamp_seconds 1700000000\n"));
	CHECK(has("\npgraft_certificate_expiry_timestamp_seconds 2200000000\n"));
}

TEST(what_is_not_measured_is_neither_a_full_disk_nor_an_expired_certificate)
{
	view_server(1);
	CHECK(!has("pgraft_volume_"));
	CHECK(!has("pgraft_certificate_"));
}

TEST(a_full_disk_is_told_while_the_server_is_down_but_no_transaction_age)
{
	view_server(2);
	view.server.running = false;
	view.gauges.size_bytes = 4096;
	CHECK(has("\npgraft_volume_free_bytes 0\n"));
	CHECK(!has("pgraft_transaction_age"));
}
