# Builds the extension with PGXS against libraft and libuv, and the programs that run while PostgreSQL does not.
MODULE_big = pgraft
EXTENSION = pgraft
DATA = $(wildcard pgraft--*.sql) pgraft-way-in.sql

MEMBER_OBJS = $(patsubst %.c,%.o,$(sort $(wildcard core/*.c net/*.c net/*/*.c)))
OBJS = $(MEMBER_OBJS) $(patsubst %.c,%.o,$(sort $(wildcard server/*.c)))
VOTER_OBJS = $(patsubst %.c,%.o,$(sort $(wildcard voter/*.c))) voter/crypto.o
TOOLS_OBJS = $(patsubst %.c,%.o,$(sort $(wildcard tools/*.c)))
DATA_OBJS = $(filter-out tools/layout.o,$(TOOLS_OBJS)) $(filter core/%,$(MEMBER_OBJS)) net/files.o

# What pgraft_get_version() returns. That function is IMMUTABLE, so this does not follow the update scripts.
PGRAFT_VERSION = 1.0

# Declarations after statements are C99; PostgreSQL's own style warns of them.
PG_CPPFLAGS = -I. -DPG_MAJOR=$(MAJORVERSION) -DPGRAFT_VERSION='"$(PGRAFT_VERSION)"' $(shell pkg-config --cflags raft libuv openssl)
PG_CFLAGS = -std=gnu11 -Wall -Wextra -Werror -Wno-declaration-after-statement -Wno-unused-parameter
SHLIB_LINK = $(shell pkg-config --libs raft libuv openssl)
PROGRAMS = pgraft-voter pgraft-data
OWNED_SETTINGS = server/owned_settings_list.h
PAGE = net/health/page_text.h
EXTRA_CLEAN = $(OWNED_SETTINGS) $(PAGE) $(PROGRAMS) $(VOTER_OBJS) $(TOOLS_OBJS)

# No LLVM bitcode: the image has no JIT.
override with_llvm = no

PG_CONFIG = pg_config
PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

# server/ and tools/ depend on PostgreSQL's internals: with another major version they may compile, yet lose data.
ifeq ($(filter $(MAJORVERSION),17 18),)
$(error pgraft is written for PostgreSQL 17 and 18, and $(PG_CONFIG) is that of $(MAJORVERSION). Compare each entry of "Where pgraft touches what PostgreSQL owns" in docs/internals/safety.md with the new version. Then change this check)
endif

all: $(PROGRAMS)

pgraft-voter: $(MEMBER_OBJS) $(VOTER_OBJS)
# Compiling layout.o checks the file offsets that pgraft-data relies on.
pgraft-data: $(DATA_OBJS) | tools/layout.o

$(PROGRAMS):
	$(CC) $(CFLAGS) $^ $(LDFLAGS) $(SHLIB_LINK) -L$(shell $(PG_CONFIG) --pkglibdir) -lpgcommon -lpgport -lcrypto -o $@

server/refused_statements.o: $(OWNED_SETTINGS)

$(OWNED_SETTINGS): server/owned_settings
	sed -nE -e '/ -- /!s/$$/ -- /' -e 's/^([a-z_]+) +([A-Za-z]+) +(.*) -- (.*)$$/{"\1", "\2", "\3", "\4"},/p' $< >$@

net/health/http.o: $(PAGE)

# The Content-Security-Policy hash of the text between <$(1)> and </$(1)>.
hash_of = sha256-$$(sed -n '/<$(1)>/,/<\/$(1)>/{s/.*<$(1)>//;s/<\/$(1)>.*//;p}' $< | head -c -1 | sha256sum | cut -c -64 | tr a-f A-F | basenc --base16 -d | base64)

# The page as a C string.  A question mark is escaped, since two of them may begin a trigraph.
$(PAGE): net/health/page.html
	printf '#define PAGE_STYLE "%s"\n#define PAGE_SCRIPT "%s"\n' "$(call hash_of,style)" "$(call hash_of,script)" >$@
	{ echo 'static const char page[] ='; sed -e 's/[\"?]/\\&/g' -e 's/.*/"&\\n"/' $<; echo ';'; } >>$@

voter/crypto.o: server/crypto.c
	$(CC) $(CFLAGS) $(CPPFLAGS) -DFRONTEND -c $< -o $@

install: install-programs

.PHONY: install-programs
install-programs: $(PROGRAMS)
	$(MKDIR_P) '$(DESTDIR)$(bindir)' '$(DESTDIR)$(datadir)'
	$(INSTALL_PROGRAM) $(PROGRAMS) '$(DESTDIR)$(bindir)'
	$(INSTALL_DATA) server/owned_settings '$(DESTDIR)$(datadir)/pgraft_owned_settings'
