/** Ends an app with the mistakes in its props, in place of Node's stack trace. */
import { SettingsError } from '../cluster/settings/checks.js';

/** An app that catches the error, or handles uncaught ones, is left alone. */
export function reportUncaughtMistakes(): void {
  if (!process.listeners('uncaughtExceptionMonitor').includes(report)) process.on('uncaughtExceptionMonitor', report);
}

function report(error: unknown): void {
  const isHandled = process.listenerCount('uncaughtException') > 0 || process.hasUncaughtExceptionCaptureCallback();
  if (isHandled || !(error instanceof SettingsError)) return;
  console.error(error.message);
  process.exit(1);
}
