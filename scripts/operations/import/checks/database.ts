/** Whether the cluster has a database that can take the copy, and treats its text as the old one did. Pure. */
import { shownName, type DeclaredDatabase } from '../../../../cluster/catalog.js';
import { isInEveryImage, isSameLocale, localePattern } from '../../../../cluster/locales.js';
import { databasesSettings } from '../../../../cluster/settings/catalog.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../../access/sql.js';
import { psqlCommand } from '../../../lib/pasted-sql.js';
import { someOf } from '../../../preflight/findings.js';
import type { TextRules } from './catalog-sql.js';
import type { Edit, Finding } from './findings.js';
import type { OldDatabase } from './read-old.js';
import type { Target } from './read-target.js';
import { isDeclarable } from './roles.js';

export function findDeclared({ declared, database }: Target): DeclaredDatabase | undefined {
  return declared.databases.find(({ name }) => name === database);
}

function canBeDeclared(database: string): boolean {
  return databasesSettings.safeParse({ [database]: { owner: 'app' } }).success;
}

/** The owner that the edit gives the database. Undefined if the edit does not declare it. */
export function proposedOwner(old: OldDatabase, target: Target): string | undefined {
  if (findDeclared(target) !== undefined || !canBeDeclared(target.database)) return undefined;
  return [old.owner, target.database].find(isDeclarable) ?? 'app';
}

export function databaseFindings(old: OldDatabase, target: Target): Finding[] {
  const { database, text } = target;
  const subject = `database ${shownName(database)}`;
  if (!canBeDeclared(database))
    return [{ text: `${subject} cannot be declared, and so cannot take the copy; name another with --database` }];
  if (old.instance === target.instance && old.name === database)
    return [{ text: `the URL leads to ${subject} of this cluster; give the URL of the old server` }];
  const owner = proposedOwner(old, target);
  if (owner !== undefined) {
    const locale = declarableLocale(old.text);
    const isDefault = locale === undefined || isSameLocale(locale, 'C.UTF-8');
    const edit =
      isDefault || text !== null ? { databases: { [database]: { owner } } } : localeEdit(target, owner, locale);
    const undeclared = { text: `${subject} is not declared; declare it, or name another with --database`, edit };
    if (text !== null) return [undeclared, ...localeFindings(old.text, text, { owner }, target)];
    return [undeclared, ...(locale === undefined ? localeFindings(old.text, undefined, { owner }, target) : [])];
  }
  if (text === null) return [{ text: `${subject} is declared, but does not exist; deploy to create it` }];
  return [
    ...localeFindings(old.text, text, findDeclared(target) ?? { owner: 'app' }, target),
    ...encodingNotes(old.text, text),
  ];
}

/** The name of an operating system's locale for UTF-8, which is the encoding of every declared database. */
function forUtf8(locale: string): string {
  return ['C', 'POSIX'].includes(locale) ? 'C' : locale.replace(/(\.[^@]*)?(@euro)?(@.*)?$/, '.UTF-8$3');
}

/** The `locale` that sorts and classifies as `rules` do, if there is one. */
function declarableLocale({ provider, collate, ctype, locale }: TextRules): string | undefined {
  const name = provider === 'libc' ? forUtf8(collate) : (locale ?? '');
  const isPlain = provider === 'builtin' || (provider === 'libc' && forUtf8(ctype) === name);
  return isPlain && localePattern.test(name) ? name : undefined;
}

function describe(rules: TextRules): string {
  const { provider, collate, ctype, locale, icuRules } = rules;
  if (provider === 'libc')
    return declarableLocale(rules) ?? `LC_COLLATE ${forUtf8(collate)} with LC_CTYPE ${forUtf8(ctype)}`;
  return (
    declarableLocale(rules) ?? `${provider} ${String(locale)}${icuRules === null ? '' : ` with the rules ${icuRules}`}`
  );
}

function packageEdit({ packages }: Target, locales: readonly string[]): Edit | undefined {
  const hasAll = packages.includes('locales-all') || locales.every(isInEveryImage);
  return hasAll ? undefined : { packages: [...packages, 'locales-all'] };
}

function localeEdit(target: Target, owner: string, locale: string): Edit {
  return { databases: { [target.database]: { owner, locale } }, ...packageEdit(target, [locale]) };
}

/**
 * Another order of text breaks an application without an error, so it takes a declared `locale` as the user's consent.
 *
 * @param present undefined if the database does not exist yet
 */
function localeFindings(
  old: TextRules,
  present: TextRules | undefined,
  { owner, locale: chosen }: Pick<DeclaredDatabase, 'owner' | 'locale'>,
  target: Target,
): Finding[] {
  const now = present === undefined ? 'C.UTF-8' : describe(present);
  if (describe(old) === now) return [];
  const name = quoted(target.database);
  const difference = `the old database has the locale ${describe(old)} and ${shownName(target.database)} would have ${now}, so text would sort and change case differently`;
  // only a database that was created by hand has a locale that cannot be declared
  const isChosen = chosen !== undefined || (present !== undefined && declarableLocale(present) === undefined);
  // the advice below drops the database
  if (isChosen || !target.isEmpty) return [{ text: difference, isNote: true }];
  const run = (statement: string) => psqlCommand('', 'postgres', statement);
  const accept = `To accept the difference, declare the database with the locale ${now}`;
  const drop = present === undefined ? [] : [`drop the empty database with ${run(`drop database ${name}`)}`];
  const locale = declarableLocale(old);
  if (locale !== undefined)
    return [
      {
        text: `${difference}; ${[...drop, 'declare it with the old locale'].join(', and ')}. ${accept} instead`,
        edit: localeEdit(target, owner, locale),
      },
    ];
  const options = creationOptions(old);
  if (options === undefined)
    return [
      {
        text: `${difference}, and Linux has no such locale; declare the database with the locale that is closest to it`,
      },
    ];
  const create = `create it with ${run(`create database ${name} template template0 ${options}`)}`;
  const edit = old.provider === 'libc' ? packageEdit(target, [old.collate, old.ctype].map(forUtf8)) : undefined;
  return [
    {
      text: `${difference}, and that locale cannot be declared; ${[...drop, create].join(', ')}, and deploy. ${accept} instead`,
      ...(edit && { edit }),
    },
  ];
}

function creationOptions({ provider, collate, ctype, locale, icuRules }: TextRules): string | undefined {
  if (provider !== 'libc')
    return `locale_provider ${provider} ${provider}_locale ${literal(locale ?? '')}${icuRules === null ? '' : ` icu_rules ${literal(icuRules)}`}`;
  if (![collate, ctype].every((one) => localePattern.test(forUtf8(one)))) return undefined;
  return `locale_provider libc lc_collate '${forUtf8(collate)}' lc_ctype '${forUtf8(ctype)}'`;
}

function encodingNotes(old: TextRules, present: TextRules): Finding[] {
  if (old.encoding === present.encoding) return [];
  const text =
    old.encoding === 'SQL_ASCII'
      ? `the old database has the encoding SQL_ASCII, so the copy fails if a text is not valid ${present.encoding}; --trial finds that out without an outage`
      : `the text is converted from ${old.encoding} to ${present.encoding}, which becomes the default of the clients too`;
  return [{ text, isNote: true }];
}

export function collationFindings({ collations, collationLocales }: OldDatabase, target: Target): Finding[] {
  const findings: Finding[] = [];
  const lacking = collations.filter((name) => !target.collations.includes(name));
  if (lacking.length > 0)
    findings.push({
      text: `the cluster lacks the collations ${someOf(lacking.map(shownName))}; on the old server, give the columns and indexes that use them a collation of ICU, such as "de-x-icu"`,
    });
  const packaged = collationLocales.filter((locale) => locale !== 'POSIX' && !isInEveryImage(locale));
  const edit = packageEdit(target, packaged);
  if (edit !== undefined)
    findings.push({
      text: `collations of the database need the locales ${someOf(packaged)}; add locales-all to packages`,
      edit,
    });
  return findings;
}
