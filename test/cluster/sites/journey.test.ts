/** A cluster that was upgraded, and has rotated its secrets, moves to a second site. */
import { stepsToSecondSite } from '../journey/steps.js';
import { testJourney } from '../journey/take.js';

testJourney(stepsToSecondSite);
