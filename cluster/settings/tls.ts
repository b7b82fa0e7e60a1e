/** The setting `tls`: further names for the cluster's certificate, or a certificate of the user's own. Pure. */
import { isIP } from 'node:net';
import * as z from 'zod';
import { isDnsName, objectLike, optional } from './types.js';

const file = z.string({ error: 'not text; write the path of a PEM file' }).regex(/^(?![^]*-----BEGIN)./, {
  error: 'not a path; write the path of a PEM file, not its contents',
});

const noName = 'neither a host name nor an IP address; write it without scheme and port, such as db.example.com';

const name = z
  .string({ error: noName })
  .refine((text) => (isIP(text) === 0 ? isDnsName(text.replace(/^\*\./, '')) : !text.includes('%')), { error: noName });

const settings = objectLike('{"names": ["db.example.com"]}, or true', {
  names: z
    .array(name, { error: 'not a list; write ["db.example.com", "192.0.2.7"]' })
    .meta({ title: 'readonly string[]' })
    .optional()
    .describe(
      'Further host names and IP addresses by which clients reach the cluster. The first host name is that of the whole cluster',
    ),
  certificate: file.optional().meta({
    description: 'PEM file with your own certificate for all servers and poolers, followed by any intermediate ones',
    propDefault: 'the cluster has a CA of its own, and issues one',
  }),
  key: file.optional().describe('PEM file with the unencrypted key of `certificate`'),
  ca: file.optional().meta({
    description: 'PEM file with the root certificate by which clients verify `certificate`',
    propDefault: 'the root in the file `certificate`, or else the public one that it leads to',
  }),
})
  .refine(({ certificate, key, ca }) => (certificate === undefined ? (key ?? ca) === undefined : key !== undefined), {
    error: 'has only some of certificate, key and ca; give the first two at least, or none for a CA of the cluster',
  })
  .meta({ title: 'PgraftTls' });

export const tlsSettings = optional(settings);

export type TlsSettings = Readonly<z.output<typeof settings>>;
