/*
 * network_setting.h
 *	  The read-only setting pgraft.network: this server's picture of the network, as in /overview.
 *
 * It is a setting because an SQL function would be missing in clusters that created the extension earlier.
 */
#ifndef PGRAFT_NETWORK_SETTING_H
#define PGRAFT_NETWORK_SETTING_H

extern void pgraft_define_network_setting(void);

#endif
