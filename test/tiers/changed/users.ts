/** Which modules use a file, read from their sources. All paths are relative to the repository. */
import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import ts from 'typescript';

export function isModule(path: string): boolean {
  return /\.(ts|mjs|cjs)$/.test(path);
}

export class Users {
  /** By the path as it is written, so that a deleted file still has its users. */
  readonly #users = new Map<string, string[]>();
  /** By the end of a path, such as `guide/production.md`. */
  readonly #readers = new Map<string, string[]>();

  constructor(root: string, files: readonly string[]) {
    for (const module of files.filter((file) => isModule(file) && existsSync(join(root, file)))) {
      const { imports, strings } = referencesOf(module, readFileSync(join(root, module), 'utf8'));
      const beside = (path: string) => posix.join(posix.dirname(module), path);
      for (const path of imports) add(this.#users, beside(path).replace(/\.js$/, '.ts'), module);
      // the product names pages in its messages, and reads none
      if (!module.startsWith('test/') && module !== 'vitest.config.ts') continue;
      for (const path of strings.filter((text) => /\.\w+$/.test(text))) {
        add(this.#users, beside(path), module);
        add(this.#readers, path.replace(/^(\.*\/)+/, ''), module);
      }
    }
  }

  /** These files, and the modules that import or name one of them, directly or through others. Types do not count. */
  of(paths: readonly string[]): Set<string> {
    const found = new Set(paths);
    // the loop also visits what it adds
    for (const path of found) for (const user of this.#direct(path)) found.add(user);
    return found;
  }

  #direct(path: string): string[] {
    const parts = path.split('/');
    // without its folder, a name such as main.ts says too little
    const ends = parts.slice(0, Math.max(1, parts.length - 1)).map((_, index) => parts.slice(index).join('/'));
    return [...(this.#users.get(path) ?? []), ...ends.flatMap((end) => this.#readers.get(end) ?? [])];
  }
}

function add(map: Map<string, string[]>, key: string, module: string): void {
  map.set(key, [...(map.get(key) ?? []), module]);
}

/** The relative imports that are there at run time, and every other string; `join(root, 'a', 'b')` gives `a/b`. */
function referencesOf(module: string, text: string): { imports: string[]; strings: string[] } {
  const imports: string[] = [];
  const strings: string[] = [];
  const literals = (nodes: readonly (ts.Node | undefined)[]) =>
    nodes.flatMap((node) => (node !== undefined && ts.isStringLiteralLike(node) ? node.text : []));
  const visit = (node: ts.Node): void => {
    if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) {
      if (!isTypeOnly(node)) imports.push(...literals([node.moduleSpecifier]));
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      imports.push(...literals(node.arguments));
    } else if (ts.isCallExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === 'join') {
      strings.push(literals(node.arguments).join('/'));
      node.arguments.filter((argument) => !ts.isStringLiteralLike(argument)).forEach(visit);
    } else {
      strings.push(...literals([node]));
      ts.forEachChild(node, visit);
    }
  };
  visit(ts.createSourceFile(module, text, ts.ScriptTarget.Latest));
  return { imports: imports.filter((path) => path.startsWith('.')), strings };
}

function isTypeOnly(node: ts.ImportDeclaration | ts.ExportDeclaration): boolean {
  return ts.isExportDeclaration(node)
    ? node.isTypeOnly
    : node.importClause?.phaseModifier === ts.SyntaxKind.TypeKeyword;
}
