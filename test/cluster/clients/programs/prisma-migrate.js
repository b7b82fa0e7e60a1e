// prisma-migrate.js URL: does what `prisma migrate deploy` does, and prints the names of the migrations that it applied.
// That command downloads a native schema engine, which is not in its npm package. This is the same engine as
// WebAssembly, which sends its statements through node-postgres. It frees its advisory lock only by disconnecting.
import { readFileSync } from 'node:fs';
import { PrismaPg } from '@prisma/adapter-pg';
import { bindMigrationAwareSqlAdapterFactory } from '@prisma/driver-adapter-utils';
import * as bindings from '@prisma/schema-engine-wasm/schema_engine_bg';

const scripts = {
  '1_notes': 'create table notes (id serial primary key, text text not null)',
  '2_index': 'create index concurrently on notes (text)',
  '3_gate': "insert into notes (text) select 'passed' from public.gate",
};

// The package's own entry point imports the .wasm file as a module, for which Node.js 20 needs a flag.
const code = readFileSync(new URL('schema_engine_bg.wasm', import.meta.resolve('@prisma/schema-engine-wasm')));
const { instance } = await WebAssembly.instantiate(code, { './schema_engine_bg.js': bindings });
bindings.__wbg_set_wasm(instance.exports);
instance.exports.__wbindgen_start();

// Prisma refuses a schema that has others' tables. The native engine sends this SET if its URL names a schema.
const schema = 'prisma';
const onConnect = (client) => client.query(`SET search_path = "${schema}"`);
const driver = new PrismaPg({ connectionString: process.argv[2], onConnect }, { schema });
const adapter = bindMigrationAwareSqlAdapterFactory(driver);
const datamodels = [['schema.prisma', readFileSync('schema.prisma', 'utf8')]];
const engine = await bindings.SchemaEngine.new({ datamodels }, () => undefined, adapter);
const { appliedMigrationNames } = await engine.applyMigrations({
  migrationsList: {
    baseDir: 'migrations',
    lockfile: { path: 'migration_lock.toml', content: 'provider = "postgresql"' },
    shadowDbInitScript: '',
    migrationDirectories: Object.entries(scripts).map(([path, value]) => ({
      path,
      migrationFile: { path: 'migration.sql', content: { tag: 'ok', value } },
    })),
  },
  filters: { externalTables: [], externalEnums: [] },
});
// The engine offers no way to close its connection, which would keep this process running.
process.stdout.write(`applied: ${appliedMigrationNames.join(', ')}\n`, () => process.exit());
