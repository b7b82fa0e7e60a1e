/** The life of a team's cluster at one site. */
import { steps } from './steps.js';
import { testJourney } from './take.js';

testJourney(steps);
