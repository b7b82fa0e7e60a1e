/** The setting `imageRepository`. Pure. */
import * as z from 'zod';

const fix = 'write one such as registry.example.com/team/pgraft';

/** Docker takes any other first part for a user of Docker Hub, where nobody may have meant to push. */
const registry = /^(?=localhost$|.*[.:])[a-z\d]([a-z\d.-]*[a-z\d])?(:\d{1,5})?$/i;
const pathPart = /^[a-z\d]+((\.|__?|-+)[a-z\d]+)*$/;
/** Docker's limit, in characters. */
const longest = 255;

export const imageRepositorySetting = z
  .string({ error: `not text; ${fix}` })
  .superRefine((text, context) => {
    const cause = mistakeIn(text);
    if (cause !== undefined) context.addIssue({ code: 'custom', message: cause });
  })
  .optional();

function mistakeIn(text: string): string | undefined {
  const [host = '', ...path] = text.split('/');
  if (text.includes('://')) return `a URL, and Docker takes only a name; ${fix}`;
  if (host.includes('@')) return 'it has a login; leave that out, and run docker login';
  if (!registry.test(host)) return `it does not begin with the host name of a registry; ${fix}`;
  if (path.length === 0) return `it names no repository in that registry; ${fix}`;
  if (path.some((part) => /[:@]/.test(part)))
    return 'it has a tag or a digest; leave that out, as a deploy chooses the tags';
  if (!path.every((part) => pathPart.test(part)))
    return `a repository's name has small letters and digits, with . _ - or / between them; ${fix}`;
  return text.length > longest ? `longer than ${longest} characters; choose a shorter name` : undefined;
}
