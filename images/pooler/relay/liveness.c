/*
 * liveness.c
 *	  Detects a server that is cut off from the network, within about three seconds.
 *
 * TCP_USER_TIMEOUT cannot be used for this.  It also expires while a live server advertises a zero window, as it does
 * when a COPY waits for a lock or for flow control.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "relay.h"

#define SILENCE_MS 3000

void
enable_keepalive(uv_tcp_t *tcp)
{
	static const struct
	{
		int option;
		int value;
	} options[] = {{TCP_KEEPIDLE, 1}, {TCP_KEEPINTVL, 1}, {TCP_KEEPCNT, 2}};
	uv_os_fd_t fd;

	uv_tcp_keepalive(tcp, 1, 1);
	if (uv_fileno((uv_handle_t *) tcp, &fd) != 0)
		return;
	for (size_t i = 0; i < sizeof options / sizeof *options; i++)
		setsockopt(fd, IPPROTO_TCP, options[i].option, &options[i].value, sizeof options[i].value);
}

bool
is_unreachable(const uv_tcp_t *tcp)
{
	struct tcp_info info;
	socklen_t size = sizeof info;
	uv_os_fd_t fd;

	if (uv_fileno((const uv_handle_t *) tcp, &fd) != 0 || getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
		return false;
	/* A live server acknowledges each window probe, so at most one is outstanding. */
	return info.tcpi_last_ack_recv > SILENCE_MS && (info.tcpi_retransmits > 0 || info.tcpi_probes > 1);
}
