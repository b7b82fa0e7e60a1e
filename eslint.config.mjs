import { dirname, join, relative, sep } from 'node:path';
import js from '@eslint/js';
import tseslint from 'typescript-eslint';

// the recommended rules know no types, so they must be told what Node has
const nodeGlobals = [
  'AbortController',
  'AbortSignal',
  'Buffer',
  'URL',
  'clearTimeout',
  'console',
  'fetch',
  'performance',
  'process',
  'setTimeout',
];

/**
 * A rule of its own, because a second use of no-restricted-syntax for the same files would replace the first.
 *
 * @param {string} selector @param {string} message
 * @returns {import('eslint').Rule.RuleModule}
 */
function forbid(selector, message) {
  return {
    create: (context) => ({
      [selector]: (/** @type {import('eslint').Rule.Node} */ node) => context.report({ node, message }),
    }),
  };
}

const ofCheckout = '/npm (run|start)|(this|that|another) checkout/';
const ownRules = {
  'command-names': forbid(
    `Literal[value=${ofCheckout}], TemplateElement[value.raw=${ofCheckout}]`,
    'An installed package has no npm scripts: use commandName() or projectNoun of base/commands.mjs.',
  ),
  'zod-import': forbid(
    "ImportDeclaration[source.value='zod'][importKind='value'] > ImportSpecifier[imported.name='z']",
    'Write import * as z: this form bundles all of zod, which every command then has to parse.',
  ),
};

const ofImage = String.raw`/^pgraft-(node|pooler|exporter)( |$)|-v pgraft-node|\x2F(var\x2F(lib|run)|usr\x2F(lib|share))\x2F(postgresql|pgraft)|\x2Fdev\x2Fshm|\x2Fusr\x2Flocal\x2Fbin/`;
const imageRules = {
  client: forbid(
    // that of a regular expression takes one argument
    "CallExpression[callee.property.name='exec'][arguments.length>1], ArrayExpression > Literal[value='exec']:first-child",
    'Run it with runIn() of scripts/access/image/client.ts.',
  ),
  words: forbid(
    `Literal[value=${ofImage}], TemplateElement[value.raw=${ofImage}], TemplateElement[value.raw='pgraft-']`,
    'Only scripts/access/ spells the commands and paths of an image: see client.ts, snippets.ts and paths.ts in image/.',
  ),
};

/**
 * Forbids starting docker and opening connections. The option lists the modules that a file may import all the same.
 *
 * @type {import('eslint').Rule.RuleModule}
 */
const accessLayer = {
  meta: { schema: { type: 'array', items: { type: 'string' } } },
  create(context) {
    const message = 'Only scripts/access/ starts docker or connects to a server: ask docker.engineOf() for an Engine.';
    /** @param {import('eslint').Rule.Node} node */
    const report = (node) => context.report({ node, message });
    const modules = ['pg', 'child_process', 'net', 'tls', 'http', 'https', 'http2'];
    const source = `[source.value=/^(node:)?(${modules.filter((name) => !context.options.includes(name)).join('|')})$/]`;
    const value = `ImportDeclaration${source}[importKind!="type"] > [type=/Specifier$/][importKind!="type"]`;
    return {
      // these open no connection
      [`${value}:not([imported.name=/^(isIP|BlockList|rootCertificates|createServer)$/])`]: report,
      [`:matches(ImportExpression, ExportNamedDeclaration, ExportAllDeclaration)${source}`]: report,
      'CallExpression[callee.name="fetch"]': report,
      'TaggedTemplateExpression TemplateElement[value.raw=/(^|[;&|(])\\s*docker(\\s|$)/]': report,
      'TaggedTemplateExpression > TemplateLiteral > Literal[value="docker"]': report,
      'CallExpression[callee.name=/^(spawn|exec|execFile)(Sync)?$/] > Literal[value=/^docker(\\s|$)/]': report,
      'Property[key.name="program"] > Literal[value="docker"]': report,
    };
  },
};

/** The folders of scripts/, from the lowest. Each imports only those before it. */
const folders =
  'lib state access preflight catalog status diagnose verify plan migrations operations app init hooks commands'.split(
    ' ',
  );

/** Every folder may meet what an old release has left, so each may import this one. */
const openFolder = 'migrations';

/** The same within scripts/operations/: what all share, then the features, then what runs several of them. */
const floors = [
  'shared machines entry',
  'firewall protection settings extensions credentials access backups tls clients passwords leader drill members recovery sites upgrade import dump',
  'checks adoption reconcile cutover deploy provision',
].flatMap((floor) => floor.split(' '));

/**
 * @param {string} parent @param {readonly string[]} order of its folders, from the lowest
 * @returns {import('eslint').Rule.RuleModule}
 */
function folderOrder(parent, order) {
  /** @param {string} path */
  const folderOf = (path) => relative(join(import.meta.dirname, parent), path).split(sep)[0] ?? '';
  return {
    create(context) {
      const own = folderOf(context.filename);
      return {
        Program(node) {
          if (!order.includes(own))
            context.report({
              node,
              message: `Give ${parent}/${own} its place among the folders in eslint.config.mjs.`,
            });
        },
        Literal(node) {
          if (!/^(Import|Export)/.test(node.parent.type) || !String(node.value).startsWith('.')) return;
          const other = folderOf(join(dirname(context.filename), String(node.value)));
          if (other !== openFolder && order.indexOf(other) > order.indexOf(own))
            context.report({ node, message: `${parent}/${own}/ lies below ${other}/: move down what both need.` });
        },
      };
    },
  };
}

const transports = [
  'scripts/access/{engine-api,transport}.ts',
  'scripts/access/ssh-{master,reach,transport,tunnel}.ts',
];

export default tseslint.config(
  { ignores: ['node_modules/', 'dist/', 'cdktf.out/', '.pgraft/', '.gen/', 'test/cluster/clients/programs/'] },
  js.configs.recommended,
  {
    files: ['**/*.ts'],
    extends: [tseslint.configs.strictTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      '@typescript-eslint/no-explicit-any': 'error',
      '@typescript-eslint/no-floating-promises': 'error',
      '@typescript-eslint/switch-exhaustiveness-check': 'error',
      '@typescript-eslint/consistent-type-imports': 'error',
      // numbers read well in messages; objects do not, and stay forbidden
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true, allowBoolean: true }],
      // a construct exists for its effect on the tree
      '@typescript-eslint/no-extraneous-class': 'off',
      'no-new': 'off',
      eqeqeq: 'error',
    },
  },
  {
    files: ['scripts/**/*.{ts,mjs}', '{base,setup}/*.mjs', 'cluster/**/*.ts', 'constructs/**/*.ts'],
    ignores: ['scripts/lib/shell.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [{ regex: '^zx(/|$)', message: "Use scripts/lib/shell.ts: zx's own $ lets a timeout end with 0." }],
        },
      ],
    },
  },
  {
    files: ['{cluster,constructs,scripts,setup}/**/*.{ts,mjs}', 'main.ts'],
    // these write text for the manual and for contributors
    ignores: ['cluster/settings/{schema,page,props-source}.ts', 'cluster/entry-point-constants.ts'],
    plugins: { pgraft: { rules: ownRules } },
    rules: { 'pgraft/command-names': 'error', 'pgraft/zod-import': 'error' },
  },
  {
    // setup/ runs before npm ci, and only installs
    files: ['{base,cluster,constructs,scripts}/**/*.{ts,mjs}', 'main.ts', 'index.ts'],
    ignores: transports,
    plugins: { access: { rules: { layer: accessLayer } } },
    rules: { 'access/layer': 'error' },
  },
  {
    files: ['scripts/*/**/*.{ts,mjs}'],
    plugins: {
      folders: { rules: { order: folderOrder('scripts', folders), floors: folderOrder('scripts/operations', floors) } },
    },
    rules: { 'folders/order': 'error' },
  },
  { files: ['scripts/operations/**/*.{ts,mjs}'], rules: { 'folders/floors': 'error' } },
  {
    files: ['scripts/**/*.{ts,mjs}'],
    ignores: ['scripts/access/**'],
    plugins: { image: { rules: imageRules } },
    rules: { 'image/client': 'error', 'image/words': 'error' },
  },
  // these speak the protocols, on an engine's connections
  {
    files: ['scripts/access/*.ts'],
    ignores: transports,
    rules: { 'access/layer': ['error', 'pg', 'http', 'tls'] },
  },
  // these start Terraform, ps, sh, ssh -G, our own programs or the user's command
  {
    files: [
      'base/lock.mjs',
      'base/subprocess.mjs',
      'cluster/deb-file.ts',
      'cluster/ssh-options.ts',
      'constructs/hook-size.ts',
      'constructs/shared-ssh.ts',
      'scripts/lib/interruption.ts',
      'scripts/lib/processes.mjs',
      'scripts/commands/maintain.ts',
      'scripts/operations/machines/lock.ts',
      'scripts/operations/sites/reach-source.ts',
    ],
    rules: { 'access/layer': ['error', 'child_process'] },
  },
  { files: ['**/*.cjs'], languageOptions: { globals: { __dirname: 'readonly', process: 'readonly' } } },
  {
    files: ['**/*.mjs'],
    // checked with the types that their comments give
    plugins: { '@typescript-eslint': tseslint.plugin },
    languageOptions: {
      globals: Object.fromEntries(nodeGlobals.map((name) => [name, 'readonly'])),
      parser: tseslint.parser,
      parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname },
    },
    rules: {
      '@typescript-eslint/no-floating-promises': 'error',
      '@typescript-eslint/no-misused-promises': 'error',
      '@typescript-eslint/await-thenable': 'error',
      eqeqeq: 'error',
    },
  },
);
