/** As setup/embedded.mjs builds the provider: with other flags Go would compile every dependency again. */
export const goEnvironment = { ...process.env, CGO_ENABLED: '0', GOFLAGS: `${process.env['GOFLAGS'] ?? ''} -trimpath` };

/** Milliseconds for a command of Go whose cache is empty. */
export const goDeadline = 10 * 60_000;
