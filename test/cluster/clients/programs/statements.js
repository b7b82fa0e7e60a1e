// statements.js LIBRARY URL: runs the requests of ../drivers/client.ts with one of Node's libraries.
// Each library is imported only when it is used, because the repository's own packages have only node-postgres.
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

const [library, url] = process.argv.slice(2);
const valueOf = ([row]) => Object.values(row)[0];

/** Makes a library's transaction() roll back. */
const rollback = new Error('rollback');

/** @param named whether the statements get names, which makes node-postgres prepare each one once */
async function nodePostgres(named) {
  const { default: pg } = await import('pg');
  const client = new pg.Client(url).on('error', () => {});
  await client.connect();
  // Every client counts from 0, so the same name stands for different statements.
  const names = new Map();
  const nameOf = (text) => names.get(text) ?? names.set(text, `s${names.size}`).get(text);
  const ask = async (text, id) => (await client.query({ text, values: [id], name: named ? nameOf(text) : '' })).rows;
  const transaction = async (work) => {
    await client.query('begin');
    await work(ask).catch(async (error) => {
      if (error === rollback) await client.query('rollback');
      throw error;
    });
    await client.query('commit');
  };
  return { ask, transaction, close: () => client.end() };
}

async function postgres() {
  // By default it prints a server's warning on standard output, where its lines would be taken for answers.
  const sql = (await import('postgres')).default(url, { max: 1, onnotice: console.error });
  // unsafe() takes a statement as text. With `prepare`, it does what a tagged template does.
  const askIn = (session) => (text, id) => session.unsafe(text, [id], { prepare: true });
  const transaction = (work) => sql.begin((session) => work(askIn(session)));
  return { ask: askIn(sql), transaction, close: () => sql.end({ timeout: 0 }) };
}

async function prisma() {
  const [{ PrismaPg }, { PrismaClient }] = [await import('@prisma/adapter-pg'), await import('@prisma/client')];
  const client = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
  const askIn = (session) => (text, id) => session.$queryRawUnsafe(text, id);
  // Prisma's own limits of 2 s and 5 s would measure how busy the test's machine is.
  const patience = { maxWait: 60_000, timeout: 60_000 };
  const transaction = (work) => client.$transaction((session) => work(askIn(session)), patience);
  return { ask: askIn(client), transaction, close: () => client.$disconnect() };
}

const [name, connect] = {
  'node-postgres': ['pg', () => nodePostgres(false)],
  'node-postgres-named': ['pg', () => nodePostgres(true)],
  postgres: ['postgres', postgres],
  prisma: ['@prisma/client', prisma],
}[library];

function installedVersion() {
  for (const directory of createRequire(import.meta.url).resolve.paths(name)) {
    const file = `${directory}/${name}/package.json`;
    if (existsSync(file)) return JSON.parse(readFileSync(file, 'utf8')).version;
  }
}

async function run(connection, [ending, ...fields]) {
  const values = [];
  const work = async (ask) => {
    for (let i = 0; i < fields.length; i += 2) values.push(valueOf(await ask(fields[i], Number(fields[i + 1]))));
    if (ending === 'rollback') throw rollback;
  };
  await (ending === 'autocommit' ? work(connection.ask) : connection.transaction(work)).catch((error) => {
    if (error !== rollback) throw error;
  });
  return values;
}

console.log(installedVersion());
let connection;
for await (const line of createInterface({ input: process.stdin })) {
  try {
    connection ??= await connect();
    console.log(['ok', ...(await run(connection, line.split('\t')))].join('\t'));
  } catch (error) {
    console.log(`error\t${String(error).replaceAll('\n', ' ')}`);
    await connection?.close();
    connection = undefined;
  }
}
await connection?.close();
