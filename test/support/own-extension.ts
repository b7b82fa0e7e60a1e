/** A small extension in C, packed by dpkg-deb as its makers would. The same compilers give the same bytes. */
import { buildStage } from './image.js';
import { major } from './postgres-version.js';
import { mustRun } from './shell.js';

export const ownPackage = `postgresql-${major}-twice`;

const script = String.raw`
  set -e
  cd "$(mktemp -d)"
  lib=p$(pg_config --pkglibdir) share=p$(pg_config --sharedir)/extension
  mkdir -p p/DEBIAN $lib $share
  gcc -shared -fPIC -s -I "$(pg_config --includedir-server)" -o $lib/twice.so -x c - <<'END'
#include "postgres.h"
#include "fmgr.h"
PG_MODULE_MAGIC;
PG_FUNCTION_INFO_V1(twice);
Datum twice(PG_FUNCTION_ARGS) { PG_RETURN_INT64(2 * (int64) PG_GETARG_INT32(0)); }
END
  echo "default_version = '1.0'" > $share/twice.control
  echo "create function twice(int) returns bigint as '\$libdir/twice' language c immutable strict;" > $share/twice--1.0.sql
  printf '%s\n' 'Package: ${ownPackage}' 'Version: 1.0-1' "Architecture: $(dpkg --print-architecture)" \
    'Depends: postgresql-${major}, less' 'Maintainer: Nobody <nobody@example.org>' 'Description: doubles a number' > p/DEBIAN/control
  SOURCE_DATE_EPOCH=1 dpkg-deb --root-owner-group --build p twice.deb >&2
  base64 twice.deb`;

/** The package also needs one of Debian's that the image lacks: less. */
export async function buildOwnExtension(): Promise<Buffer> {
  const command = ['run', '--rm', '--network', 'none', buildStage('compilers'), 'bash', '-c', script];
  return Buffer.from((await mustRun('docker', command)).stdout, 'base64');
}
