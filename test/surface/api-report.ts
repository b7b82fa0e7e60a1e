/** API Extractor's report of the types that the package ships. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor';
import { directoryOf, ensureBuilt } from '../../setup/dist.mjs';
import { repository } from './surface.js';

const reportFileName = 'pgraft-cluster.api.md';
export const apiReportFile = join(import.meta.dirname, reportFileName);

export async function apiReport(): Promise<string> {
  await ensureBuilt('lib');
  const entry = join(directoryOf('lib'), 'index.d.ts');
  const folder = mkdtempSync(join(tmpdir(), 'pgraft-api-'));
  try {
    const config = ExtractorConfig.prepare({
      configObject: {
        projectFolder: repository,
        mainEntryPointFilePath: entry,
        compiler: {
          overrideTsconfig: {
            files: [entry],
            compilerOptions: { strict: true, module: 'NodeNext', types: [] },
          },
        },
        newlineKind: 'lf',
        // most props are inherited from an interface that is not exported
        apiReport: {
          enabled: true,
          reportFileName,
          reportFolder: folder,
          reportTempFolder: folder,
          includeForgottenExports: true,
        },
        messages: { compilerMessageReporting: { default: { logLevel: ExtractorLogLevel.Error } } },
      },
      configObjectFullPath: undefined,
      packageJsonFullPath: join(repository, 'package.json'),
    });
    const errors: string[] = [];
    Extractor.invoke(config, {
      localBuild: true,
      messageCallback: (message) => {
        message.handled = true;
        if (message.logLevel === ExtractorLogLevel.Error) errors.push(message.formatMessageWithLocation(repository));
      },
    });
    if (errors.length > 0) throw new Error(errors.join('\n'));
    return readFileSync(join(folder, reportFileName), 'utf8');
  } finally {
    rmSync(folder, { recursive: true });
  }
}
