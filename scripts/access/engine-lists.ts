/** The lists of an engine's containers, volumes, networks and steps of images, and how to get them from `docker`. Pure. */

/** As `--filter` takes them. An object must have all the labels, and match one value of each other filter. */
export type Filters = Readonly<
  Partial<Record<'label' | 'name' | 'status' | 'volume' | 'network' | 'ancestor', readonly string[]>>
>;

/** The names of the labels to read, each under the key that it gets in the result. */
export type LabelNames<Key extends string> = Readonly<Record<Key, string>>;

export interface Listed<Key extends string = never> {
  readonly name: string;
  /** A volume's id is its name. */
  readonly id: string;
  /** A label that the object lacks is empty. */
  readonly labels: Readonly<Record<Key, string>>;
}

export interface ListedContainer<Key extends string = never> extends Listed<Key> {
  /** created, running, paused, restarting, removing, exited or dead. */
  readonly state: string;
  /** Its image's tag, or the image's id if the tag now names another image. */
  readonly image: string;
}

/** A step that has built an image. */
export interface ImageStep {
  /** Milliseconds since 1970; NaN if the engine does not say. */
  readonly time: number;
  readonly command: string;
}

/** The states of a container that has been started, and has not stopped. */
export const upStates = ['running', 'paused', 'restarting'];

/** Runs `docker <args>`, and splits its lines at the tabs. */
type Rows = (args: readonly string[]) => Promise<string[][]>;

export async function containersFromDocker<Key extends string>(
  rows: Rows,
  filters: Filters,
  names: LabelNames<Key>,
): Promise<ListedContainer<Key>[]> {
  const columns = ['.Names', '.ID', ...labelColumns(names), '.State', '.Image'];
  return (await rows(['ps', '--all', '--no-trunc', ...options(filters, columns)])).map((row) => {
    const { name, id, labels } = listedIn(row, names);
    const [state = '', image = ''] = row.slice(columns.indexOf('.State'));
    return { name: ownName(name.split(',')), id, labels, state, image };
  });
}

export async function volumesFromDocker<Key extends string>(
  rows: Rows,
  filters: Filters,
  names: LabelNames<Key>,
): Promise<Listed<Key>[]> {
  const found = await rows(['volume', 'ls', ...options(filters, ['.Name', '.Name', ...labelColumns(names)])]);
  return found.map((row) => listedIn(row, names));
}

export async function networksFromDocker<Key extends string>(
  rows: Rows,
  filters: Filters,
  names: LabelNames<Key>,
): Promise<Listed<Key>[]> {
  const columns = ['.Name', '.ID', ...labelColumns(names)];
  return (await rows(['network', 'ls', '--no-trunc', ...options(filters, columns)])).map((row) => listedIn(row, names));
}

export async function historyFromDocker(rows: Rows, image: string): Promise<ImageStep[]> {
  const steps = await rows([
    'image',
    'history',
    '--no-trunc',
    '--human=false',
    ...options({}, ['.CreatedAt', '.CreatedBy']),
    image,
  ]);
  return steps.map(([created = '', ...command]) => ({ time: Date.parse(created), command: command.join(' ') }));
}

/** A container has a further name, with a slash in it, for each link to it. */
export function ownName(names: readonly string[]): string {
  return names.find((name) => !name.includes('/')) ?? '';
}

/** @param valueOf gets a label's name, and its position among `names` */
export function pickLabels<Key extends string>(
  names: LabelNames<Key>,
  valueOf: (name: string, index: number) => string | undefined,
): Record<Key, string> {
  const entries = Object.entries<string>(names).map(([key, name], index) => [key, valueOf(name, index) ?? '']);
  return Object.fromEntries(entries) as Record<Key, string>;
}

/** Each label gets a column, because `.Labels` joins them with commas, which their values contain too. */
function labelColumns(names: LabelNames<string>): string[] {
  return Object.values(names).map((name) => `.Label "${name}"`);
}

function options(filters: Filters, columns: readonly string[]): string[] {
  const pairs = Object.entries(filters).flatMap(([key, values]) => values.map((value) => `${key}=${value}`));
  return [...pairs.flatMap((pair) => ['--filter', pair]), '--format', columns.map((one) => `{{${one}}}`).join('\t')];
}

function listedIn<Key extends string>([name = '', id = '', ...values]: string[], names: LabelNames<Key>): Listed<Key> {
  return { name, id, labels: pickLabels(names, (_, index) => values[index]) };
}
