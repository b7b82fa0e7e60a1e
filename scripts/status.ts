/** Released docs name `node --import tsx scripts/status.ts`. */
process.argv.splice(2, 0, 'status');
await import('./cli.js');
