/** Generates the library's types with the TypeScript compiler. Checking them is the job of `npm run build`. */
import { dirname, join, relative } from 'node:path';
import ts from 'typescript';
import { programDirectory } from '../base/directories.mjs';
import { SetupError } from '../base/setup-error.mjs';

/**
 * The declaration of `entry`, and those that it refers to.
 *
 * @param {string} entry relative to the program's directory
 * @param {string} outDir
 * @returns {import('./dist.mjs').Build}
 */
export function declarations(entry, outDir) {
  const { config } = ts.readConfigFile(join(programDirectory, 'tsconfig.json'), ts.sys.readFile);
  const options = {
    ...ts.convertCompilerOptionsFromJson(config.compilerOptions, programDirectory).options,
    ...{ noEmit: false, noCheck: true, declaration: true, emitDeclarationOnly: true, stripInternal: true },
    ...{ rootDir: programDirectory, outDir, paths: {}, typeRoots: [join(programDirectory, 'node_modules', '@types')] },
  };
  const program = ts.createProgram([join(programDirectory, entry)], options);
  /** @type {Map<string, string>} */
  const files = new Map();
  // grows while it is iterated
  const needed = new Set([join(programDirectory, entry)]);
  for (const source of needed) {
    const file = program.getSourceFile(source);
    if (file === undefined) throw new SetupError(`the public types refer to ${source}`, 'keep them in .ts files');
    const { diagnostics } = program.emit(file, (path, text) => {
      files.set(path, text);
      for (const { fileName } of ts.preProcessFile(text).importedFiles)
        if (fileName.startsWith('.')) needed.add(join(dirname(source), fileName.replace(/\.js$/, '.ts')));
    });
    if (diagnostics.length > 0)
      throw new SetupError(ts.formatDiagnostics(diagnostics, ts.createCompilerHost(options)), 'correct it');
  }
  const own = program.getSourceFiles().filter(({ isDeclarationFile }) => !isDeclarationFile);
  return { files, sources: own.map(({ fileName }) => relative(programDirectory, fileName)) };
}
