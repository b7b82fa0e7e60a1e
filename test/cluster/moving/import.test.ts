/** `import` and `dump` as a user types them. All cases share one cluster, and each can run alone: choose it with `-t`. */
import { bothWays } from './both-ways.js';
import { dumps } from './dumps.js';
import { extensions } from './extensions.js';
import { kills } from './killed.js';
import { refusals } from './refusals.js';
import { safety } from './safety.js';
import { Site } from './site.js';

const site = new Site();

bothWays(site);
refusals(site);
safety(site);
kills(site);
dumps(site);
extensions(site);
