/**
 * Builds the images of `.ci/run` while its tests without a server run. A test that builds one itself leaves a core
 * idle, and makes every other test wait that needs a build.
 */
import { ensureSanitizedImage } from '../extension/sanitized/image.js';
import { ensureCompanionImage, ensureImage } from '../support/image.js';
import { releasedImage, releasedPoolerImage } from '../support/released-image.js';
import { lastRelease } from '../support/releases.js';

// in the order in which the tests need them
console.log(ensureImage());
console.log(ensureSanitizedImage());
console.log(await releasedImage(lastRelease.commit));
console.log(await releasedPoolerImage(lastRelease.commit));
console.log(ensureCompanionImage('pooler'));
