/**
 * The part of the surface that TypeScript declares. It goes by calls and names, not by paths, and runs none of the code,
 * so that it reads every release alike.
 */
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import ts from 'typescript';
import { requirement } from './compare.js';
import { keysOf, shapeOf } from './shapes.js';

export function typescriptSurface(root: string): string[] {
  const parts = ['index.ts', 'index.d.ts', 'base', 'cluster', 'constructs', 'scripts', 'setup'];
  const present = parts.filter((part) => existsSync(join(root, part)));
  const { config } = ts.readConfigFile(join(root, 'tsconfig.json'), (path) => ts.sys.readFile(path)) as {
    config: object;
  };
  // that script is for contributors, and no command of the package
  const sources = { include: present, exclude: ['scripts/docs.ts'] };
  const { fileNames, options } = ts.parseJsonConfigFileContent({ ...config, ...sources }, ts.sys, root);
  const program = ts.createProgram(fileNames, options);
  const checker = program.getTypeChecker();
  return fileNames.flatMap((path) => {
    const file = program.getSourceFile(path);
    if (file === undefined) throw new Error(`${path} cannot be read`);
    if ([join(root, 'index.ts'), join(root, 'index.d.ts')].includes(path)) return exportsOf(file, checker);
    const nodes = nodesOf(file);
    const [command] = callsOf(nodes, 'openCommand').map(([name]) => textOf(name));
    const printer = basename(path) === 'status-page.ts' ? 'status' : command;
    return [
      ...(command === undefined ? [] : commandOf(command, nodes)),
      ...(printer === undefined ? [] : jsonOf(printer, nodes, checker)),
      ...(basename(path) === 'cluster-flags.mjs' ? launcherFlags(nodes, checker) : []),
      ...(basename(path) === 'driver-urls.ts' ? drivers(nodes, checker) : []),
      ...(path.startsWith(join(root, 'constructs')) ? outputs(nodes, checker) : []),
      ...settings(nodes),
      ...otherVariables(nodes),
    ];
  });
}

function exportsOf(index: ts.SourceFile, checker: ts.TypeChecker): string[] {
  const module = checker.getSymbolAtLocation(index);
  return (module === undefined ? [] : checker.getExportsOfModule(module)).flatMap((exported) => {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const declaration = symbol.valueDeclaration;
    const isClass = declaration !== undefined && ts.isClassDeclaration(declaration);
    return [`export ${exported.name}`, ...(isClass ? membersOf(exported.name, declaration, checker) : [])];
  });
}

function membersOf(owner: string, { members }: ts.ClassDeclaration, checker: ts.TypeChecker): string[] {
  return members.flatMap((member) => {
    const isHidden = ts.getCombinedModifierFlags(member) & ts.ModifierFlags.NonPublicAccessibilityModifier;
    if (isHidden || (member.name !== undefined && ts.isPrivateIdentifier(member.name))) return [];
    if (ts.isConstructorDeclaration(member)) return parametersOf(`construct ${owner}`, member, checker);
    const path = `construct ${owner}.${member.name?.getText() ?? ''}`;
    if (!ts.isMethodDeclaration(member)) return keysOf(path, checker.getTypeAtLocation(member), checker);
    const results = checker.getTypeAtLocation(member).getCallSignatures();
    return [
      ...parametersOf(path, member, checker),
      ...results.flatMap((signature) => keysOf(`${path}()`, signature.getReturnType(), checker)),
    ];
  });
}

function parametersOf(owner: string, { parameters }: ts.SignatureDeclaration, checker: ts.TypeChecker): string[] {
  const lines = parameters.flatMap((parameter, index) => {
    const name = `argument ${index + 1}`;
    const path = parameter.name.getText() === 'props' ? 'props' : `${owner} ${name}`;
    return [
      ...shapeOf(path, checker.getTypeAtLocation(parameter), checker),
      ...(checker.isOptionalParameter(parameter) ? [] : [requirement(owner, name)]),
    ];
  });
  return [owner, ...lines];
}

function commandOf(name: string, nodes: readonly ts.Node[]): string[] {
  const command = `command ${name}`;
  const texts = (...callees: string[]) => callsOf(nodes, ...callees).map(([first]) => textOf(first) ?? '');
  const flagsIn = (text: string) => text.match(/(?<![\w-])--?[\w-]+/g) ?? [];
  return [
    command,
    ...texts('option', 'requiredOption', 'Option').flatMap((text) =>
      flagsIn(text).map((flag) => `${command} ${flag}${text.includes('<') ? ' <value>' : ''}`),
    ),
    ...texts('requiredOption').map((text) => requirement(command, flagsIn(text).at(-1) ?? text)),
    ...texts('argument', 'Argument').flatMap((text, index) => [
      `${command} argument ${index + 1}`,
      ...(text.includes('...') ? [`${command} further arguments`] : []),
      ...(text.startsWith('<') ? [requirement(command, `argument ${index + 1}`)] : []),
    ]),
  ];
}

/** What a command prints is indented; other JSON goes to programs of our own. */
function jsonOf(command: string, nodes: readonly ts.Node[], checker: ts.TypeChecker): string[] {
  return callsOf(nodes, 'stringify').flatMap(([value, , indent]) =>
    value && indent ? typesOf(value, checker).flatMap((type) => keysOf(`json ${command} $`, type, checker)) : [],
  );
}

/** After `const { value } = one ?? other`, the type of `value` lacks the keys that only one of the two has. */
function typesOf(value: ts.Expression, checker: ts.TypeChecker): ts.Type[] {
  const declaration = checker.getSymbolAtLocation(value)?.valueDeclaration;
  const source = declaration && ts.isBindingElement(declaration) ? declaration.parent.parent.initializer : undefined;
  if (source === undefined || !ts.isBinaryExpression(source)) return [checker.getTypeAtLocation(value)];
  return [source.left, source.right]
    .flatMap((side) => checker.getTypeAtLocation(side).getNonNullableType().getProperty(value.getText()) ?? [])
    .map((property) => checker.getTypeOfSymbol(property));
}

function launcherFlags(nodes: readonly ts.Node[], checker: ts.TypeChecker): string[] {
  return valuesOf(nodes, 'options')
    .flatMap((options) => checker.getTypeAtLocation(options).getProperties())
    .map(({ name }) => `bin pgraft_cluster --${name}`);
}

function drivers(nodes: readonly ts.Node[], checker: ts.TypeChecker): string[] {
  return valuesOf(nodes, 'drivers').flatMap((list) =>
    shapeOf(
      'command url --driver',
      checker.getTypeAtLocation(list).getNumberIndexType() ?? checker.getNeverType(),
      checker,
    ),
  );
}

function outputs(nodes: readonly ts.Node[], checker: ts.TypeChecker): string[] {
  const direct = callsOf(nodes, 'TerraformOutput').map(([, name, config]) => [
    name,
    config && valuesOf(nodesOf(config), 'value')[0],
  ]);
  return [...direct, ...callsOf(nodes, 'output')].flatMap(([name, value]) => {
    const text = textOf(name);
    return text && value ? keysOf(`output ${text}`, checker.getTypeAtLocation(value), checker) : [];
  });
}

/** Their fields are those of the props, which are generated from the same schema. */
function settings(nodes: readonly ts.Node[]): string[] {
  if (!nodes.some((node) => ts.isTypeAliasDeclaration(node) && node.name.text === 'ClusterSettings')) return [];
  return nodes.filter(ts.isPropertyAssignment).flatMap((property) => {
    const variable = textOf(property.initializer);
    if (variable?.startsWith('PGRAFT_') !== true) return [];
    const entry = property.name.getText() === 'variable' ? (property.parent.parent as typeof property) : property;
    return [`setting ${entry.name.getText()} ${variable}`];
  });
}

/** The variables that are accepted without being settings. */
function otherVariables(nodes: readonly ts.Node[]): string[] {
  return valuesOf(nodes, 'otherVariables')
    .flatMap((pattern) => pattern.getText().match(/\w+(?=\$)/g) ?? [])
    .map((name) => `variable PGRAFT_${name}`);
}

/** In the order in which they end, which is that of the calls in a chain. */
function nodesOf(root: ts.Node): ts.Node[] {
  const nodes: ts.Node[] = [];
  const visit = (node: ts.Node) => {
    node.forEachChild(visit);
    nodes.push(node);
  };
  visit(root);
  return nodes;
}

/** The arguments of each call of a function, method or constructor with one of these names. */
function callsOf(nodes: readonly ts.Node[], ...names: string[]): (readonly ts.Expression[])[] {
  return nodes.filter(ts.isCallOrNewExpression).flatMap(({ expression, arguments: args }) => {
    const callee = ts.isPropertyAccessExpression(expression) ? expression.name : expression;
    return ts.isIdentifier(callee) && names.includes(callee.text) ? [args ?? []] : [];
  });
}

/** The values of the variables and properties with this name. */
function valuesOf(nodes: readonly ts.Node[], name: string): ts.Expression[] {
  return nodes
    .filter((node) => ts.isVariableDeclaration(node) || ts.isPropertyAssignment(node))
    .flatMap((node) => (ts.isIdentifier(node.name) && node.name.text === name ? (node.initializer ?? []) : []));
}

function textOf(node: ts.Node | undefined): string | undefined {
  return node !== undefined && ts.isStringLiteralLike(node) ? node.text : undefined;
}
