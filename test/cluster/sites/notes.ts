/** A table whose rows tell which writes a site has, and in what order. */
import type { SiteName, TwoSites } from './two-sites.js';

export const allNotes = "select string_agg(text, ' ' order by id) from notes";

export async function createNotes(sites: TwoSites): Promise<void> {
  await sites.sql('east', 'create table notes (id serial, text text)');
}

export async function writeNote(sites: TwoSites, site: SiteName, text: string): Promise<void> {
  await sites.sql(site, `insert into notes (text) values ('${text}')`);
}

/** Gives `east` the table with the note `first`, and deploys `west` as its standby cluster. */
export async function followNotes(sites: TwoSites): Promise<void> {
  await createNotes(sites);
  await writeNote(sites, 'east', 'first');
  await sites.archive('east');
  await sites.mustDeploy('west', sites.standby('west'));
}
