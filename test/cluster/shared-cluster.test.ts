/** One cluster for three suites: the first makes it, and the last leaves one of its servers killed. */
import { sharedProject } from './shared/common.js';
import { monitoring } from './shared/monitoring.js';
import { plan } from './shared/plan.js';
import { settings } from './shared/settings.js';

const project = sharedProject();

plan(project);
settings(project);
monitoring(project);
