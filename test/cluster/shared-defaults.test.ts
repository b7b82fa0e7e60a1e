/**
 * One cluster of the default settings for three suites. That of the secrets comes first: it watches how the cluster is made, and the
 * application's tools put its password into command lines.
 */
import { applicationDay } from './shared/application-day.js';
import { sharedProject } from './shared/common.js';
import { minorRelease } from './shared/minor-release.js';
import { secretsOfCluster } from './shared/secrets.js';

const project = sharedProject();

secretsOfCluster(project);
applicationDay(project);
minorRelease(project);
